// The C API: runs a node inside a program in any language (docs/how-to/c-api.md).
//
// Requests and responses are the JSON of the command reference (docs/reference/commands.md), so
// every feature is available. Link the shared library rejoin_c. Its ABI is stable: later releases
// only add functions and status codes.
//
// All strings are UTF-8 and end with a null byte. The caller owns each string that it receives
// through a `char**`, and frees it with rejoin_free(). Such an argument may be NULL. A function
// sets it to NULL if it has nothing to return, or no memory to return it in.
#ifndef REJOIN_REJOIN_C_H
#define REJOIN_REJOIN_C_H

// NOLINTBEGIN(modernize-*, readability-identifier-naming, performance-enum-size): this is C
#ifdef __cplusplus
extern "C" {
#endif

// A running node. Any number of threads may use it at once, until rejoin_close().
typedef struct rejoin_node rejoin_node;
// A stream of changes. Use it from one thread at a time. It may outlive its node.
typedef struct rejoin_watch rejoin_watch;

// The values that the functions return. Treat an unknown one as REJOIN_ERROR. For all but
// REJOIN_OK, the returned string is {"ok": false, "error": {"code": ..., "message": ..., "where":
// ...}}.
enum {
  REJOIN_OK = 0,
  REJOIN_ERROR = 1,
  REJOIN_TIMEOUT = 2,  // from rejoin_watch_next() only: nothing has changed yet
  REJOIN_CLOSED = 3    // the node has stopped, or belongs to the parent of this forked process
};

// Returns the library's version, such as "0.4.0". Do not free it.
const char* rejoin_version(void);

// Starts a node from the text of a configuration file (docs/reference/configuration.md), and stores
// it in `*node`. On failure, `*node` is NULL and `*error` is set.
int rejoin_open(const char* config, rejoin_node** node, char** error);

// Runs one command, such as {"command": "status"}, and blocks until its response. The command
// `watch` needs rejoin_watch_open() instead.
int rejoin_command(rejoin_node* node, const char* request, char** response);

// Runs a `watch` command, and stores its stream in `*watch`. On failure, `*watch` is NULL.
int rejoin_watch_open(rejoin_node* node, const char* request, rejoin_watch** watch,
                      char** response);
// Blocks until the next change, and returns it as a JSON object. A negative timeout waits without a
// limit, until the node is closed. Changes are merged while the reader is behind; none is lost.
int rejoin_watch_next(rejoin_watch* watch, int timeout_ms, char** change);
// Ends and frees a watch. NULL is ignored.
void rejoin_watch_close(rejoin_watch* watch);

// Stops the node gracefully, and frees it. It makes all writes durable, and waits up to
// `shutdown_timeout_ms` for a peer to take them. No other call with `node` may be in progress or
// follow. NULL is ignored.
void rejoin_close(rejoin_node* node);

// Frees a returned string. NULL is ignored.
void rejoin_free(char* string);

#ifdef __cplusplus
}
#endif
// NOLINTEND(modernize-*, readability-identifier-naming, performance-enum-size)

#endif
