// Embeds a node through the C API: a write, and the change that a watch reports.
#include <rejoin/rejoin_c.h>
#include <stdio.h>
#include <stdlib.h>

static char* text;  // the last response

static void check(int status) {
  if (status != REJOIN_OK) {
    fprintf(stderr, "%s\n", text ? text : "out of memory");
    exit(1);
  }
  rejoin_free(text);
}

int main(void) {
  rejoin_node* node;
  check(rejoin_open("name = 'c'\n[[spaces]]\nname = 'chat'\ndurable = false", &node, &text));

  rejoin_watch* watch;
  check(rejoin_watch_open(node, "{\"command\": \"watch\", \"space\": \"chat\"}", &watch, &text));
  check(rejoin_command(node,
                       "{\"command\": \"apply\", \"space\": \"chat\","
                       " \"ops\": [{\"op\": \"add\", \"path\": \"/calls\"}]}",
                       &text));
  const int status = rejoin_watch_next(watch, 30000, &text);
  if (status == REJOIN_OK) puts(text);
  check(status);

  rejoin_watch_close(watch);
  rejoin_close(node);
}
