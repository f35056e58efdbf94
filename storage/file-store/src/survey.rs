//! Which members have which sets. Everything that calls a voter complete, or takes its copies away, asks here (R69).
//!
//! Counts are enough while some member has all sets. Otherwise the members list what they lack, because two that lack equally many
//! sets may each have the last copy of some.

use std::collections::HashSet;
use std::time::Duration;

use futures::future::join_all;
use quorla_api::{ErrorBody, FilesDigest};
use quorla_ledger::files::{FilesHead, SetRecord};
use quorla_platform::transport::Peer;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use crate::disk::lock;
use crate::error::{Result, away, unexpected};
use crate::expiry::committed;
use crate::peers::{Ask, Told};
use crate::store::Store;

/// How long a survey waits for a member's report.
const REPORT_WAIT: Duration = Duration::from_secs(5);
/// The same for a member that seems to be down.
const UNSEEN_WAIT: Duration = Duration::from_millis(300);
/// Digests in one answer.
const LISTED_MAX: usize = 60_000;

/// A ledger member's report on its copies. Sent between nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// Committed sets that it lacks or has with damage; with a bucket, those that the bucket lacks.
    pub sets_missing: u64,
    /// The space that files take on its disk.
    pub disk_bytes: u64,
    /// When it last finished a check of all its pieces, in milliseconds since 1970.
    pub checked_ms: Option<u64>,
}

/// The copies of all members.
#[derive(Clone, Debug)]
pub struct Survey {
    /// One for each node, the voters first.
    pub members: Vec<Copies>,
    /// Sets that no answering member has. `None` if none answers, or one is too old to list what it lacks.
    pub sets_lost: Option<u64>,
}

/// The copies of one member.
#[derive(Clone, Debug)]
pub struct Copies {
    /// The member.
    pub peer: Peer,
    /// Whether it votes.
    pub votes: bool,
    /// `None` if it did not answer.
    pub report: Option<Report>,
    /// Sets that it has, and neither another answering voter nor the bucket.
    pub last_copies: Option<u64>,
}

type Lacking = HashSet<FilesDigest>;

impl Store {
    /// Asks all members. It waits only briefly for those that `is_seen` denies.
    pub async fn survey(&self, is_seen: impl Fn(&Peer) -> bool) -> Survey {
        let all = self.0.cluster.members();
        let mut members: Vec<Copies> = Vec::new();
        for peer in all.voters.iter().chain(&all.learners) {
            // A node with a new data directory is listed twice until its vote has moved.
            if members.iter().all(|known| known.peer.node_key != peer.node_key) {
                members.push(Copies {
                    peer: peer.clone(),
                    votes: all.voters.contains(peer),
                    report: None,
                    last_copies: None,
                });
            }
        }
        // Before the first upload, a member may run a version that can't be asked.
        let is_unused = self.is_unused().await;
        let reports = members.iter().map(|member| {
            let wait = if self.is_own(&member.peer) || is_seen(&member.peer) { REPORT_WAIT } else { UNSEEN_WAIT };
            async move {
                match is_unused {
                    true => Some(Report { sets_missing: 0, disk_bytes: 0, checked_ms: None }),
                    false => timeout(wait, self.report(&member.peer)).await.ok()?.ok(),
                }
            }
        });
        let reports = join_all(reports.collect::<Vec<_>>()).await;
        members.iter_mut().zip(reports).for_each(|(member, report)| member.report = report);
        let sets_lost = self.compare(&mut members).await;
        Survey { members, sets_lost }
    }

    /// Asks a ledger member for its report on its copies.
    ///
    /// # Errors
    /// When it does not answer.
    pub async fn report(&self, of: &Peer) -> std::result::Result<Report, ErrorBody> {
        if self.is_own(of) {
            return self.report_here().await;
        }
        match self.ask(of, &Ask::Report).await? {
            Told::Report(report) => Ok(report),
            _ => Err(unexpected()),
        }
    }

    /// Whether the voters' disks may have sets that exist nowhere else.
    pub async fn relies_on_voters(&self) -> bool {
        self.0.bucket.is_none() && !self.is_unused().await
    }

    /// Whether another node answers a question that needs neither its disk nor a leader.
    pub async fn reaches(&self, peer: &Peer) -> bool {
        self.ask(peer, &Ask::Missing(Vec::new())).await.is_ok()
    }

    /// R69: whether each successor has all sets that the retiring voters have. False if an answer is missing.
    pub async fn can_take_over(&self, successors: &[Peer], retiring: &[Peer]) -> bool {
        for successor in successors {
            let Ok(Report { sets_missing, .. }) = self.report(successor).await else { return false };
            if sets_missing == 0 {
                continue;
            }
            // A set that is lost everywhere must not hold up a change for ever.
            for peer in retiring {
                if !self.report(peer).await.is_ok_and(|report| sets_missing <= report.sets_missing) {
                    return false;
                }
                if let (Ok(new), Ok(old)) = (self.lacking(successor).await, self.lacking(peer).await)
                    && !new.is_subset(&old)
                {
                    return false;
                }
            }
        }
        true
    }

    pub(crate) async fn report_here(&self) -> Result<Report> {
        let mut missing = self.missing_sets().await?;
        let is_known = || self.0.bucket.is_none() || lock(&self.0.inventory).is_listed();
        if !missing.is_empty() || !is_known() {
            // In a busy cluster, the voter that a majority does not need always lacks the newest sets.
            self.catch_up().await;
            missing = if is_known() && !missing.is_empty() {
                self.still_missing(missing).await
            } else {
                self.missing_sets().await?
            };
        }
        if !is_known() {
            return Err(away("use the bucket in files.target: this node has not listed it yet"));
        }
        let sets_missing = missing.len() as u64;
        Ok(self
            .reading(move |disk| Report { sets_missing, disk_bytes: disk.bytes(), checked_ms: disk.checked_ms() })
            .await)
    }

    /// Answers [`Ask::Lacking`].
    pub(crate) async fn lacking_here(&self, after: Option<FilesDigest>) -> Result<Vec<FilesDigest>> {
        let missing = self.missing_sets().await?.into_iter().map(|set| set.digest);
        Ok(missing.filter(|set| Some(*set) > after && !self.0.disk.has(*set)).take(LISTED_MAX).collect())
    }

    async fn is_unused(&self) -> bool {
        self.0.cluster.view(false).await.is_ok_and(|view| FilesHead::read(&view).number == 0)
    }

    /// The committed sets that this node's disk lacks, or else the bucket.
    async fn missing_sets(&self) -> Result<Vec<SetRecord>> {
        let view = self.0.cluster.view(true).await?;
        Ok(self.still_missing(self.reading(move |_| committed(&view)).await).await)
    }

    async fn still_missing(&self, mut sets: Vec<SetRecord>) -> Vec<SetRecord> {
        let store = self.clone();
        let filter = self.reading(move |disk| {
            sets.retain(|set| match store.0.bucket {
                Some(_) => lock(&store.0.inventory).lacks(set, disk),
                None => !disk.has(set.digest),
            });
            sets
        });
        filter.await
    }

    /// The sets that neither a member's disk nor the bucket has.
    async fn lacking(&self, of: &Peer) -> Result<Lacking> {
        let mut all = Vec::new();
        loop {
            let after = all.last().copied();
            let page = match self.is_own(of) {
                true => self.lacking_here(after).await?,
                false => match self.ask(of, &Ask::Lacking { after }).await? {
                    Told::Lacking(page) => page,
                    _ => return Err(unexpected()),
                },
            };
            all.extend_from_slice(&page);
            if page.len() < LISTED_MAX {
                return Ok(all.into_iter().collect());
            }
        }
    }

    /// Counts the last copies of the members that have answered, and returns how many sets none of them has.
    async fn compare(&self, members: &mut [Copies]) -> Option<u64> {
        let mut members: Vec<&mut Copies> = members.iter_mut().filter(|member| member.report.is_some()).collect();
        let missing = |member: &Copies| member.report.map_or(0, |report| report.sets_missing);
        let has_bucket = self.0.bucket.is_some();
        let complete_voters = members.iter().filter(|member| member.votes && missing(member) == 0).count();
        let mut lists = Vec::new();
        for member in &members {
            // Two complete voters rule out both lost sets and last copies.
            let is_needed = missing(member) > 0 && (complete_voters < 2 || has_bucket);
            lists.push(if is_needed { self.lacking(&member.peer).await.ok()? } else { Lacking::new() });
        }
        if has_bucket {
            for (member, list) in members.iter_mut().zip(&lists) {
                member.last_copies = Some(missing(member).saturating_sub(list.len() as u64));
            }
            // Members notice damage at different times, so one that reports none may just not know of it.
            let noticed = members.iter().zip(&lists).filter(|(member, _)| missing(member) > 0);
            return Some(common(noticed.map(|(_, list)| list)).map_or(0, |lost| lost.len() as u64));
        }
        let head = FilesHead::read(&self.0.cluster.view(false).await.ok()?);
        let votes: Vec<bool> = members.iter().map(|member| member.votes).collect();
        for (at, member) in members.iter_mut().enumerate() {
            let others = lists.iter().enumerate().filter(|(other, _)| *other != at && votes[*other]);
            member.last_copies = Some(match common(others.map(|(_, list)| list)) {
                Some(lacked) => lacked.difference(&lists[at]).count() as u64,
                None => (head.files.sets + head.output.sets).saturating_sub(missing(member)),
            });
        }
        common(lists.iter()).map(|lost| lost.len() as u64)
    }
}

/// The sets that are in all of these lists; `None` without a list.
fn common<'l>(mut lists: impl Iterator<Item = &'l Lacking>) -> Option<Lacking> {
    let first = lists.next()?.clone();
    Some(lists.fold(first, |common, list| &common & list))
}
