//! A safe wrapper of the C API. Responses and errors are JSON text.
use std::ffi::{c_char, c_int, c_void, CStr, CString};
use std::ptr::null_mut;
use std::time::Duration;

type Handle = *mut c_void;
type Output = *mut *mut c_char;
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

const REJOIN_OK: c_int = 0;

#[link(name = "rejoin_c")]
extern "C" {
    fn rejoin_open(config: *const c_char, node: *mut Handle, error: Output) -> c_int;
    fn rejoin_command(node: Handle, request: *const c_char, response: Output) -> c_int;
    fn rejoin_watch_open(
        node: Handle,
        request: *const c_char,
        watch: *mut Handle,
        response: Output,
    ) -> c_int;
    fn rejoin_watch_next(watch: Handle, timeout_ms: c_int, change: Output) -> c_int;
    fn rejoin_watch_close(watch: Handle);
    fn rejoin_close(node: Handle);
    fn rejoin_free(string: *mut c_char);
}

/// Calls a function of the C API, and takes over the string that it returns.
fn call(function: impl FnOnce(Output) -> c_int) -> Result<String> {
    let mut output = null_mut();
    let status = function(&mut output);
    let mut text = String::new();
    if !output.is_null() {
        // SAFETY: the library returns a null-terminated string that the caller owns.
        unsafe {
            text = CStr::from_ptr(output).to_string_lossy().into_owned();
            rejoin_free(output);
        }
    }
    if status == REJOIN_OK {
        Ok(text)
    } else {
        Err(text.into())
    }
}

pub struct Node(Handle);
pub struct Watch(Handle);

// SAFETY: any number of threads may use a node at once, and a watch may change threads.
unsafe impl Send for Node {}
unsafe impl Sync for Node {}
unsafe impl Send for Watch {}

impl Node {
    /// Starts a node from the text of a configuration file.
    pub fn open(config: &str) -> Result<Node> {
        let config = CString::new(config)?;
        let mut node = null_mut();
        call(|error| unsafe { rejoin_open(config.as_ptr(), &mut node, error) })?;
        Ok(Node(node))
    }

    pub fn command(&self, request: &str) -> Result<String> {
        let request = CString::new(request)?;
        call(|response| unsafe { rejoin_command(self.0, request.as_ptr(), response) })
    }

    pub fn watch(&self, request: &str) -> Result<Watch> {
        let request = CString::new(request)?;
        let mut watch = null_mut();
        call(|out| unsafe { rejoin_watch_open(self.0, request.as_ptr(), &mut watch, out) })?;
        Ok(Watch(watch))
    }
}

impl Watch {
    pub fn next_change(&mut self, timeout: Duration) -> Result<String> {
        let timeout_ms = c_int::try_from(timeout.as_millis())?;
        call(|change| unsafe { rejoin_watch_next(self.0, timeout_ms, change) })
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        unsafe { rejoin_close(self.0) }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        unsafe { rejoin_watch_close(self.0) }
    }
}
