//! A TCP proxy between a process and its database or the booking system. It can cut, delay, half
//! close, drop and forget its traffic.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;
use tokio::task::AbortHandle;

use super::ports::free_port;

/// What happens to the traffic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disturbance {
    None,
    /// Traffic in both directions is delayed until the disturbance ends.
    Hold,
    /// Only responses are delayed until the disturbance ends.
    HoldResponses,
    /// Each piece of data is delayed by this many milliseconds.
    Slow(u64),
    /// Responses are lost.
    LoseResponses,
    /// Requests are lost.
    LoseRequests,
    /// The direction of the requests is closed normally. The other one stays open.
    HalfClose,
}

/// What an inspector wants done with a piece of data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProxyAction {
    Pass,
    Lose,
    /// The connection ends.
    Cut,
    /// The connection stays open and carries nothing any more in this direction.
    Keep,
}

/// Sees each piece of data of one connection before it is passed on. `is_request` tells its
/// direction.
pub type Inspector = Box<dyn FnMut(bool, &[u8]) -> ProxyAction + Send>;

/// The proxy. Clones share it.
#[derive(Clone)]
pub struct Proxy(Arc<Inner>);

struct Inner {
    port: u16,
    target: Mutex<String>,
    /// Makes the inspector of a new connection.
    inspector: Box<dyn Fn() -> Inspector + Send + Sync>,
    disturbance: watch::Sender<Disturbance>,
    listening: Mutex<Option<AbortHandle>>,
    connections: Mutex<Vec<AbortHandle>>,
    /// Connections that carry nothing any more but stay open.
    forgotten: Mutex<Vec<AbortHandle>>,
    /// Connections with a lower number are forgotten.
    forgotten_below: watch::Sender<u64>,
    next_number: AtomicU64,
    /// Set during a fault that lasts. Only one at a time is allowed, so that their delays do not
    /// add up.
    taken: AtomicBool,
}

impl Proxy {
    pub async fn to(target: String) -> Self {
        Self::inspected(target, || Box::new(|_, _| ProxyAction::Pass)).await
    }

    pub async fn inspected(
        target: String,
        inspector: impl Fn() -> Inspector + Send + Sync + 'static,
    ) -> Self {
        let proxy = Self(Arc::new(Inner {
            port: free_port(),
            target: Mutex::new(target),
            inspector: Box::new(inspector),
            disturbance: watch::Sender::new(Disturbance::None),
            listening: Mutex::default(),
            connections: Mutex::default(),
            forgotten: Mutex::default(),
            forgotten_below: watch::Sender::new(0),
            next_number: AtomicU64::default(),
            taken: AtomicBool::default(),
        }));
        proxy.up().await;
        proxy
    }

    pub fn port(&self) -> u16 {
        self.0.port
    }

    /// From now on, the traffic is treated like this.
    pub fn set(&self, disturbance: Disturbance) {
        self.0.disturbance.send_replace(disturbance);
    }

    /// Disturbs the traffic until `end` completes. Connections that lost data are cut afterwards.
    /// Returns `None` if another fault is active.
    pub async fn disturb_until<T>(
        &self,
        disturbance: Disturbance,
        end: impl Future<Output = T>,
    ) -> Option<T> {
        if self.0.taken.swap(true, Ordering::SeqCst) {
            return None;
        }
        self.set(disturbance);
        let ended = end.await;
        if !matches!(
            disturbance,
            Disturbance::Hold | Disturbance::HoldResponses | Disturbance::Slow(_)
        ) {
            self.cut();
        }
        self.set(Disturbance::None);
        self.0.taken.store(false, Ordering::SeqCst);
        Some(ended)
    }

    /// Disturbs the traffic for this long. Returns false if another fault is active.
    pub async fn disturb(&self, disturbance: Disturbance, length: Duration) -> bool {
        self.disturb_until(disturbance, tokio::time::sleep(length)).await.is_some()
    }

    /// Cuts open connections and refuses new ones for this long. Returns false if another fault is
    /// active.
    pub async fn take_down(&self, length: Duration) -> bool {
        if self.0.taken.swap(true, Ordering::SeqCst) {
            return false;
        }
        self.down();
        tokio::time::sleep(length).await;
        self.up().await;
        self.0.taken.store(false, Ordering::SeqCst);
        true
    }

    /// Forgets the open connections, as a firewall or a failover does: they stay open and carry
    /// nothing. New ones work.
    pub fn forget(&self) {
        self.0.forgotten_below.send_replace(self.0.next_number.load(Ordering::SeqCst));
        self.0.forgotten.lock().unwrap().append(&mut self.0.connections.lock().unwrap());
    }

    /// Sends new connections to this address. Open ones stay where they are.
    pub fn redirect_new_connections_to(&self, target: String) {
        *self.0.target.lock().unwrap() = target;
    }

    /// Cuts open connections. New ones are still accepted.
    pub fn cut(&self) {
        self.0.connections.lock().unwrap().drain(..).for_each(|c| c.abort());
    }

    /// Cuts open connections and refuses new ones.
    pub fn down(&self) {
        if let Some(listening) = self.0.listening.lock().unwrap().take() {
            listening.abort();
        }
        self.cut();
    }

    /// Ends everything permanently.
    pub fn end(&self) {
        self.down();
        self.0.forgotten.lock().unwrap().drain(..).for_each(|c| c.abort());
    }

    /// Accepts connections again.
    pub async fn up(&self) {
        let mut listener = TcpListener::bind(("127.0.0.1", self.0.port)).await;
        for _ in 0..600 {
            if listener.is_ok() {
                break;
            }
            tokio::time::sleep(Duration::from_millis(50)).await;
            listener = TcpListener::bind(("127.0.0.1", self.0.port)).await;
        }
        let listener = listener.expect("the port of the proxy is free");
        let proxy = self.clone();
        let listening = tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let (carrying, number) =
                    (proxy.clone(), proxy.0.next_number.fetch_add(1, Ordering::SeqCst));
                let task = tokio::spawn(async move { carrying.carry(client, number).await });
                let mut connections = proxy.0.connections.lock().unwrap();
                connections.retain(|c| !c.is_finished());
                connections.push(task.abort_handle());
            }
        });
        *self.0.listening.lock().unwrap() = Some(listening.abort_handle());
    }

    async fn carry(&self, client: TcpStream, number: u64) {
        let target = self.0.target.lock().unwrap().clone();
        let Ok(server) = TcpStream::connect(target).await else { return };
        for stream in [&client, &server] {
            let _ = stream.set_nodelay(true);
        }
        let (from_client, to_client) = client.into_split();
        let (from_server, to_server) = server.into_split();
        let inspector = Mutex::new((self.0.inspector)());
        // Requests are forwarded even if their sender has gone. This is how a call takes effect
        // late.
        let requests = self.forward(number, from_client, to_server, &inspector, true);
        let responses = self.forward(number, from_server, to_client, &inspector, false);
        let _ = tokio::try_join!(requests, responses);
    }

    /// An error ends the whole connection immediately.
    async fn forward(
        &self,
        number: u64,
        mut from: OwnedReadHalf,
        mut to: OwnedWriteHalf,
        inspector: &Mutex<Inspector>,
        is_request: bool,
    ) -> Result<(), ()> {
        let mut disturbance = self.0.disturbance.subscribe();
        let mut forgotten_below = self.0.forgotten_below.subscribe();
        let mut piece = vec![0; 256 * 1024];
        loop {
            let read = tokio::select! {
                read = from.read(&mut piece) => read,
                () = async {
                    drop(disturbance.wait_for(|m| is_request && *m == Disturbance::HalfClose).await)
                } => Ok(0),
                () = async {
                    drop(forgotten_below.wait_for(|below| number < *below).await)
                } => Err(std::io::ErrorKind::NotConnected.into()),
            };
            if number < *self.0.forgotten_below.borrow() {
                std::future::pending::<()>().await;
            }
            let Ok(length @ 1..) = read else { break };
            let now = *disturbance.borrow();
            match now {
                Disturbance::Hold => drop(disturbance.wait_for(|m| *m != Disturbance::Hold).await),
                Disturbance::HoldResponses if !is_request => {
                    drop(disturbance.wait_for(|m| *m != Disturbance::HoldResponses).await)
                }
                Disturbance::Slow(ms) => tokio::time::sleep(Duration::from_millis(ms)).await,
                Disturbance::None
                | Disturbance::HoldResponses
                | Disturbance::LoseResponses
                | Disturbance::LoseRequests
                | Disturbance::HalfClose => {}
            }
            let verdict = {
                let mut inspect = inspector.lock().unwrap();
                (*inspect)(is_request, &piece[..length])
            };
            let lost = matches!(
                (now, is_request),
                (Disturbance::LoseResponses, false) | (Disturbance::LoseRequests, true)
            );
            match verdict {
                ProxyAction::Keep => std::future::pending().await,
                ProxyAction::Cut => return Err(()),
                ProxyAction::Lose => {}
                ProxyAction::Pass if lost => {}
                ProxyAction::Pass => {
                    if to.write_all(&piece[..length]).await.is_err() {
                        break;
                    }
                }
            }
        }
        let _ = to.shutdown().await;
        Ok(())
    }
}
