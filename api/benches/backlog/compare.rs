//! Measures `bookings compare` for a list of all reservations, in each shape.

use std::path::Path;
use std::time::{Duration, Instant};

use crate::arguments::Arguments;
use crate::common::booking_system::{System, SystemCapabilities};
use crate::common::lists::ListShape;
use crate::process::ProcessSetup;
use crate::store::Store;

pub const HEAD: &str = "| database | list | rows | MiB | compared in s | peak memory, MiB | further \
     memory ÷ size | round trips |\n|---|---|---:|---:|---:|---:|---:|---:|";

pub async fn measure(arguments: &Arguments, store: &Store, folder: &Path) {
    let rows = arguments.compare;
    let (_, url) = System::start_as(SystemCapabilities::Instant, Duration::ZERO);
    let setup = ProcessSetup::new(folder, store, url.clone(), arguments);
    setup.api(&[]).await.kill();
    store.age(rows, &url).await;
    let file = folder.join("list").display().to_string();
    std::fs::write(&file, ListShape::Csv.list(0..1)).expect("the list is written");
    let (_, base_mib) = setup.run_command(&["bookings", "compare", &file]).await;
    for shape in ListShape::ALL {
        let list = shape.list(0..rows);
        std::fs::write(&file, &list).expect("the list is written");
        let (began, earlier_trips) = (Instant::now(), store.round_trips());
        let (output, peak_mib) = setup.run_command(&["bookings", "compare", &file]).await;
        let seconds = began.elapsed().as_secs_f64();
        assert_eq!(output, format!("{rows} compared, 0 need attention\n"));
        let round_trips = store.round_trips().zip(earlier_trips);
        let size_mib = list.len() as f64 / f64::from(1 << 20);
        println!(
            "| {} | {} | {rows} | {size_mib:.1} | {seconds:.2} | {peak_mib:.0} | {:.0} | {} |",
            store.engine.name(),
            shape.name(),
            (peak_mib - base_mib) / size_mib,
            round_trips.map_or("-".into(), |(all, earlier)| (all - earlier).to_string()),
        );
    }
}
