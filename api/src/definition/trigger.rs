//! What starts a definition: a schedule, a webhook or an event. Computes no times, and checks no signatures.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What starts a definition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Trigger {
    /// Each due time of a schedule.
    Schedule(Schedule),
    /// Each signed request to `/hooks/NAME`, or `/hooks/TEAM/NAME`. Its body is the input of the run.
    Hook(Hook),
    /// Each event with this name. The cluster itself publishes some that begin with `quorla.`, such as `quorla.job.failed`.
    Event(String),
}

/// When a definition runs.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Schedule {
    /// Its due times.
    pub times: Times,
    /// The IANA time zone of its local times, such as `Europe/Berlin`. Default: UTC.
    #[serde(default)]
    pub timezone: Option<String>,
    /// What happens to due times that pass during an outage. Default: `once`.
    #[serde(default)]
    pub missed: Missed,
}

/// The due times of a schedule.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Times {
    /// A cron line with five fields, or with six if seconds come first.
    Cron(String),
    /// An interval in milliseconds, at least 1,000. It counts from when the schedule was applied or resumed.
    EveryMs(u64),
    /// A single time, such as `2027-01-31T08:00`. Without an offset, it is a local time.
    At(String),
}

/// What happens to due times that pass during an outage.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Missed {
    /// The last one runs late, and the others are recorded as skipped.
    #[default]
    Once,
    /// All are recorded as skipped.
    Skip,
}

/// A webhook that starts a definition.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Hook {
    /// How requests are signed.
    pub scheme: HookScheme,
    /// The name of the secret that the sender has, too.
    pub secret: String,
}

/// Further settings of a definition's webhook.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct HookOptions {
    /// The name of a second secret that is accepted, while the sender changes to a new one. Default: none.
    pub old_secret: Option<String>,
    /// What a delivery gets while the definition is paused. Default: `refuse`.
    pub paused: WhilePaused,
    /// The event that each delivery becomes, in place of a run. The definition then has no job. Default: none.
    pub publish: Option<String>,
    /// With `publish`: the field of the body that is the key of the event, such as `data.object.id`. Default: no key.
    pub key_from: Option<String>,
}

/// The response to a webhook delivery while its definition is paused. No run starts either way.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum WhilePaused {
    /// Status 409, so that the sender can send it again.
    #[default]
    Refuse,
    /// Status 200, for senders that turn a webhook off after failures.
    Skip,
}

/// How the sender of a webhook proves that it has the secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum HookScheme {
    /// As GitHub does.
    Github,
    /// As GitLab does.
    Gitlab,
    /// As Stripe does.
    Stripe,
    /// As Slack does.
    Slack,
    /// It sends the secret itself: `Authorization: Bearer SECRET`.
    Plain,
    /// As Shopify does.
    Shopify,
    /// As the Standard Webhooks specification says, also with the headers of Svix.
    Standard,
}

/// An event that the cluster itself publishes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClusterEvent {
    /// A job, an array or a run has failed, or exceeded its deadline.
    JobFailed,
    /// The lease of a node has expired.
    NodeLost,
    /// A schedule has begun to skip its due times.
    ScheduleSkipped,
    /// A job with `restart = always` keeps ending soon after its start.
    JobRestarting,
    /// An update of a service has failed, and the service returns to its last good version.
    ServiceRolledBack,
    /// The instances of a service keep failing.
    ServiceStuck,
    /// A budget has reached 80 % for the first time in its period.
    BudgetWarning,
    /// Jobs have been waiting for a time, and more nodes would start them.
    CapacityLow,
    /// A node of a pool has run nothing for a time.
    NodeIdle,
}

impl Trigger {
    /// The schedule, if it is one.
    #[must_use]
    pub const fn schedule(&self) -> Option<&Schedule> {
        if let Self::Schedule(schedule) = self { Some(schedule) } else { None }
    }

    /// The name of the event, if it is one.
    #[must_use]
    pub fn event(&self) -> Option<&str> {
        if let Self::Event(name) = self { Some(name) } else { None }
    }
}

impl HookScheme {
    /// Its name, as in JSON.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Github => "github",
            Self::Gitlab => "gitlab",
            Self::Stripe => "stripe",
            Self::Slack => "slack",
            Self::Plain => "plain",
            Self::Shopify => "shopify",
            Self::Standard => "standard",
        }
    }
}

impl ClusterEvent {
    /// All of them.
    pub const ALL: &[Self] = &[
        Self::JobFailed,
        Self::NodeLost,
        Self::ScheduleSkipped,
        Self::JobRestarting,
        Self::ServiceRolledBack,
        Self::ServiceStuck,
        Self::BudgetWarning,
        Self::CapacityLow,
        Self::NodeIdle,
    ];

    /// Their names begin with this. Users can't publish such events.
    pub const PREFIX: &str = "quorla.";

    /// Its name.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::JobFailed => "quorla.job.failed",
            Self::NodeLost => "quorla.node.lost",
            Self::ScheduleSkipped => "quorla.schedule.skipped",
            Self::JobRestarting => "quorla.job.restarting",
            Self::BudgetWarning => "quorla.budget.warning",
            Self::ServiceRolledBack => "quorla.service.rolled_back",
            Self::ServiceStuck => "quorla.service.stuck",
            Self::CapacityLow => "quorla.capacity.low",
            Self::NodeIdle => "quorla.node.idle",
        }
    }
}
