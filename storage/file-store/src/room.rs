//! Uploads to a full store (R73): removes the oldest ended jobs with files but no promise (R167), or says what takes the room.
//!
//! Both need a scan of the whole ledger. Its result is kept for a while, so that refused uploads can't keep a node scanning.

use std::collections::BTreeMap;
use std::time::Duration;

use quorla_api::ErrorBody;
use quorla_api::amount::size;
use quorla_api::limits::FILE_SETS_MAX;
use quorla_ledger::Reply;
use quorla_ledger::files::{FilesHead, Needs, Payer, SetCount, Usage};
use quorla_ledger::units::{Bytes, Millis};
use tokio::time::{Instant, sleep};

use crate::cluster::View;
use crate::error::Result;
use crate::store::Store;

/// The result of a scan is used for this many times as long as the scan took.
const USED_PER_SCAN: u32 = 20;
/// Room is made for this fraction of each limit beyond what is needed, so that the next uploads need no scan.
const SPARE_DIVISOR: u64 = 20;
/// Promised files let the store exceed its limit by at most this fraction of it.
const EXCESS_DIVISOR: u64 = 2;
/// Between two looks whether a backup still holds the sets.
const HOLD_PAUSE: Duration = Duration::from_millis(100);

/// What a scan has found.
pub(crate) struct Outlook {
    /// Until when it is used.
    pub(crate) until: Instant,
    /// The number of names at that time. Users remove one to make room, and try again at once.
    names: u32,
    /// What is left if all ended jobs without a promise are removed.
    least: SetCount,
    /// The bytes that jobs with a promise keep.
    promised: u64,
    /// Computed only for a refusal that shows it.
    usage: Option<BTreeMap<Payer, Usage>>,
}

impl Outlook {
    /// The limit of bytes within which a set of this size fits after old jobs are removed. R167: jobs that were accepted within a
    /// share may take more than that, and this must fail neither their saves nor the uploads of other teams.
    fn limit_for(&self, bytes: u64, sets_max: u64, configured: u64) -> Option<u64> {
        let raised = configured.saturating_add(self.promised.min(configured / EXCESS_DIVISOR));
        let fits = |limit: &u64| self.least.sets <= sets_max && self.least.bytes.0.saturating_add(bytes) <= *limit;
        [configured, raised].into_iter().find(fits)
    }
}

impl Store {
    /// Replaces the hint of an exceeded quota with what takes the room, and how it becomes free.
    pub async fn explain_quota(&self, refusal: ErrorBody, payer: Payer) -> ErrorBody {
        let Ok(view) = self.0.cluster.view(true).await else { return refusal };
        let mut outlook = self.0.outlook.lock().await;
        if fresh(outlook.as_ref(), &view).is_none_or(|known| known.usage.is_none()) {
            *outlook = Some(self.look_ahead(view, true).await.0);
        }
        let Some(usage) = outlook.as_ref().and_then(|known| known.usage.as_ref()?.get(&payer)) else { return refusal };
        let kept_for = usage.last_offered_at.since(self.offered_before());
        refusal.hint(hint(usage, kept_for, payer))
    }

    /// Whether a set of this size fits once the oldest ended jobs are removed.
    pub(crate) async fn can_make_room(&self, bytes: u64) -> Result<bool> {
        let configured = self.0.settings.files_bytes;
        if bytes > configured {
            return Ok(false);
        }
        let mut outlook = self.0.outlook.lock().await;
        let view = self.0.cluster.view(true).await?;
        if fresh(outlook.as_ref(), &view).is_none() {
            *outlook = Some(self.look_ahead(view, false).await.0);
        }
        Ok(outlook.as_ref().is_some_and(|known| known.limit_for(bytes, u64::MAX, configured).is_some()))
    }

    /// Removes the oldest ended jobs with files, so that a set of this size fits and at most `sets_max` others are left. Returns
    /// the limit of bytes within which it fits, if there is one. While a backup holds the sets, it waits (R74).
    pub(crate) async fn make_room(&self, bytes: u64, sets_max: u64) -> Result<Option<u64>> {
        let configured = self.0.settings.files_bytes;
        if bytes > configured {
            return Ok(None);
        }
        let others = |limit: u64| SetCount { sets: sets_max, bytes: Bytes(limit - bytes) };
        loop {
            let mut outlook = self.0.outlook.lock().await;
            let view = self.0.cluster.view(true).await?;
            let head = FilesHead::read(&view);
            if head.files.is_within(others(configured)) {
                return Ok(Some(configured));
            }
            let is_held = head.is_held(self.0.cluster.now());
            let known = fresh(outlook.as_ref(), &view).map(|known| known.limit_for(bytes, sets_max, configured));
            match known {
                Some(None) => return Ok(None),
                Some(Some(limit)) if head.files.is_within(others(limit)) => return Ok(Some(limit)),
                Some(Some(_)) if is_held => {}
                _ => {
                    let (new, needs) = self.look_ahead(view, false).await;
                    let limit = new.limit_for(bytes, sets_max, configured);
                    let least = outlook.insert(new).least;
                    let Some(max) = limit.map(others).filter(|max| !head.files.is_within(*max)) else {
                        return Ok(limit);
                    };
                    if !is_held {
                        return self.shrink_to(needs, self.with_spare(head.files, max, least)).await.map(|()| limit);
                    }
                }
            }
            drop(outlook);
            tracing::info!("an upload waits for room until a backup has ended");
            while FilesHead::read(&self.0.cluster.view(false).await?).is_held(self.0.cluster.now()) {
                sleep(HOLD_PAUSE).await;
            }
        }
    }

    /// Lowers each limit that is exceeded, as far as that can be reached.
    fn with_spare(&self, now: SetCount, max: SetCount, least: SetCount) -> SetCount {
        let lower = |now: u64, max: u64, limit: u64, least: u64| match now > max {
            true => max.saturating_sub(limit / SPARE_DIVISOR).max(least),
            false => max,
        };
        SetCount {
            sets: lower(now.sets, max.sets, FILE_SETS_MAX, least.sets),
            bytes: Bytes(lower(now.bytes.0, max.bytes.0, self.0.settings.files_bytes, least.bytes.0)),
        }
    }

    async fn shrink_to(&self, needs: Needs, max: SetCount) -> Result<()> {
        let offered_before = self.offered_before();
        let mut surplus = self.reading(move |_| needs.surplus(max, offered_before)).await.unwrap_or_default();
        if !surplus.jobs.is_empty() {
            tracing::info!(jobs = surplus.jobs.len(), "the oldest jobs with files expire, because the store is full");
        }
        while let Some(command) = surplus.next_command(&self.0.cluster.view(true).await?) {
            if let Reply::Refused(_) = self.0.cluster.propose(&command).await? {
                // Retention has removed one of them meanwhile, or another job still waits for it.
                surplus.jobs.remove(0);
            }
        }
        self.expire().await
    }

    async fn look_ahead(&self, view: View, with_usage: bool) -> (Outlook, Needs) {
        let offered_before = self.offered_before();
        let _alone = self.0.scanning.lock().await;
        let look = self.reading(move |_| {
            let began = Instant::now();
            let needs = Needs::scan(&view);
            let least = needs.least(offered_before);
            let usage = with_usage.then(|| needs.usage(&view));
            let promised = needs.promised().map(|(.., bytes)| bytes.0).sum();
            let until = Instant::now() + began.elapsed() * USED_PER_SCAN;
            (Outlook { until, names: FilesHead::read(&view).names, least, promised, usage }, needs)
        });
        look.await
    }
}

fn fresh<'o>(outlook: Option<&'o Outlook>, view: &View) -> Option<&'o Outlook> {
    outlook.filter(|known| Instant::now() < known.until && known.names <= FilesHead::read(view).names)
}

/// `kept_for` is the time until the last unused set expires.
fn hint(usage: &Usage, kept_for: Millis, payer: Payer) -> String {
    let minutes = kept_for.0.div_ceil(60_000).max(1);
    let parts = [
        (usage.unused, format!("are recent uploads that no name or job uses, and expire within {minutes} min")),
        (usage.of_ended_jobs, "belong to ended jobs, and expire with them".to_owned()),
        (usage.in_use, "belong to names (quorla file remove), definitions, unfinished jobs and retentions".to_owned()),
    ];
    let parts = parts.into_iter().filter(|(bytes, _)| bytes.0 > 0);
    let parts: Vec<String> = parts.map(|(bytes, what)| format!("{} {what}", size(bytes.0))).collect();
    let raise = match payer {
        Payer::Team(_) => "An administrator can raise the team's --files-bytes-max.",
        Payer::Token(_) => "A token with a higher --files-bytes-max can have more.",
    };
    format!("{}. {raise}", parts.join("; "))
}
