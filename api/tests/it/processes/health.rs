//! The health checks and the metrics of a working server.

use crate::support::prelude::*;

tests!(both [
    health_and_metrics_report_the_state,
]);

async fn health_and_metrics_report_the_state(case: &Case) {
    let (_upstream, service) = case.start_service().await;
    service.post(&case.key(), &case.body()).await.expect_created();
    for target in ["/health/live", "/health/ready"] {
        assert_eq!(service.get(target).await.status, 200, "{target}");
    }
    eventually("the last success of both jobs is in the metrics", async || {
        let metrics = service.get("/metrics").await;
        assert_eq!(metrics.status, 200);
        let text = metrics.text();
        ["release-stale-leases", "delete-expired-keys"]
            .iter()
            .all(|job| text.contains(job))
            .then_some(())
    })
    .await;
}
