module example.com/rejoin-counter

go 1.19
