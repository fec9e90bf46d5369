//! What `api`, `jobs` and `migration` need as programs: arguments, a terminal, signals and a
//! runtime. It knows no database.

use std::process::ExitCode;

pub mod arguments;
pub mod settings_file;
mod signals;
pub mod terminal;

pub use signals::{StopSignal, Stopped};

/// Runs a program. Its end does not wait for blocking calls: a name lookup may take half a minute
/// and cannot be interrupted. The exit status is 1 if [`terminal::show`] has lost any output.
///
/// # Panics
/// The operating system gives the process no thread.
#[expect(clippy::expect_used, reason = "nothing can run without threads")]
pub fn run(program: impl Future<Output = ExitCode>) -> ExitCode {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .expect("threads for the program");
    let code = runtime.block_on(program);
    runtime.shutdown_background();
    let Some(error) = terminal::output_error() else { return code };
    terminal::print_error(format_args!(
        "the command has ended, but its output was lost: {error}; nothing was undone, so check \
         what it did before you repeat it"
    ));
    ExitCode::FAILURE
}

/// Tells systemd that the service is ready. `systemctl start` waits for this, and fails if the
/// process exits first. Does nothing without systemd.
pub fn tell_systemd_ready() {
    if let Err(error) = sd_notify::notify(&[sd_notify::NotifyState::Ready]) {
        tracing::warn!(%error, "cannot tell systemd that the service is ready");
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    /// As a name lookup does whose server does not answer.
    #[test]
    fn the_end_of_a_program_does_not_wait_for_a_blocking_call() {
        let (answer, lookup) = mpsc::channel::<()>();
        let (ended_tx, ended) = mpsc::channel();
        std::thread::spawn(move || {
            let code = run(async {
                let (begun_tx, begun) = tokio::sync::oneshot::channel();
                tokio::task::spawn_blocking(move || {
                    let _ = begun_tx.send(());
                    let _ = lookup.recv();
                });
                let _ = begun.await;
                ExitCode::SUCCESS
            });
            let _ = ended_tx.send(code);
        });
        assert!(ended.recv_timeout(Duration::from_secs(60)).is_ok(), "it waits for the call");
        drop(answer);
    }
}
