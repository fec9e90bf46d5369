//! Accepts connections for mocks of booking systems, gateways, collectors and receivers of
//! webhooks. A mock only says how it answers.

use std::sync::{Arc, Mutex};

use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::wait::eventually;
use super::wire::HttpConnection;

/// Serves on a new port until the test ends, and returns the port.
pub async fn serve<S: Clone + Send + 'static, F: Future<Output = ()> + Send + 'static>(
    state: &S,
    answer: fn(S, HttpConnection) -> F,
) -> u16 {
    Server::default().open(0, state, answer).await
}

/// A server that a test can close and open again.
#[derive(Default)]
pub struct Server(Arc<Mutex<Tasks>>);

#[derive(Default)]
struct Tasks {
    listener: Option<JoinHandle<()>>,
    connections: Vec<JoinHandle<()>>,
    accepted: usize,
}

impl Server {
    /// Runs `answer` for each connection, and returns the port.
    pub async fn open<S, F>(&self, port: u16, state: &S, answer: fn(S, HttpConnection) -> F) -> u16
    where
        S: Clone + Send + 'static,
        F: Future<Output = ()> + Send + 'static,
    {
        // A process that another test is starting holds copies of our closed sockets for a moment.
        let listener = eventually("the port is free", move || async move {
            TcpListener::bind(("127.0.0.1", port)).await.ok()
        })
        .await;
        let port = listener.local_addr().expect("an address").port();
        let (tasks, state) = (Arc::clone(&self.0), state.clone());
        let listening = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let mut tasks = tasks.lock().unwrap();
                tasks.accepted += 1;
                tasks.connections.retain(|task| !task.is_finished());
                tasks
                    .connections
                    .push(tokio::spawn(answer(state.clone(), HttpConnection::new(stream))));
            }
        });
        self.0.lock().unwrap().listener = Some(listening);
        port
    }

    /// The number of connections so far.
    pub fn accepted(&self) -> usize {
        self.0.lock().unwrap().accepted
    }

    pub fn cut_connections(&self) {
        self.0.lock().unwrap().connections.iter().for_each(JoinHandle::abort);
    }

    /// Refuses new connections and cuts the open ones, in this order, so that none slips through.
    pub async fn close(&self) {
        let listener = self.0.lock().unwrap().listener.take();
        if let Some(listener) = listener {
            listener.abort();
            let _ = listener.await;
        }
        self.cut_connections();
        let connections = std::mem::take(&mut self.0.lock().unwrap().connections);
        futures_util::future::join_all(connections).await;
    }
}
