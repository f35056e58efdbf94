//! Operations on services. A service is created, changed and removed like any definition.

mod view;

use serde::{Deserialize, Serialize};

pub use view::{
    GatewayView, InstanceAddress, InstanceFailure, InstanceState, InstanceView, LoggedRequest, ServiceChanged,
    ServiceEndpoints, ServicePage, ServiceState, ServiceSummary, ServiceVersion, ServiceView, TrafficGap,
    TrafficMinute, UpdateView,
};

use crate::ids::RequestId;
use crate::operation::{Access, Answered, Effect, Operation, Reach};
use crate::request::ReadLevel;

/// A request about services.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServiceRequest {
    /// Lists services by name.
    List {
        /// `next` of the previous page.
        after: Option<String>,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
    /// Shows a service with its instances.
    Info {
        /// Its name.
        name: String,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
    /// Lists the addresses of ready instances.
    Endpoints {
        /// The service; none: all services.
        name: Option<String>,
        /// How fresh the answer must be.
        read: ReadLevel,
    },
    /// Sets the number of instances.
    Scale(ScaleService),
    /// Replaces all instances with new ones of the same version.
    Restart(RestartService),
    /// Moves the jobs that have begun on an old version to the newest one.
    Move(MoveJobs),
    /// Lists the latest requests that the gateways have had for a service.
    Requests {
        /// Its name.
        name: String,
        /// Whether to leave out those with a status below 400.
        errors: bool,
        /// How fresh the knowledge of the service must be.
        read: ReadLevel,
    },
}

/// A reply to a [`ServiceRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ServiceReply {
    /// To `List`.
    List(ServicePage),
    /// To `Info`.
    Info(Box<ServiceView>),
    /// To `Endpoints`, by the name of the service.
    Endpoints(Vec<ServiceEndpoints>),
    /// To `Scale`, `Restart` and `Move`.
    Changed(ServiceChanged),
    /// To `Requests`, the oldest first.
    Requests(Vec<LoggedRequest>),
}

/// See [`ServiceRequest::Scale`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScaleService {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The service.
    pub name: String,
    /// The number of instances; none: the definition decides again.
    pub instances: Option<u32>,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// See [`ServiceRequest::Restart`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestartService {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The service.
    pub name: String,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

/// See [`ServiceRequest::Move`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveJobs {
    /// Identifies the request, so that a retry takes effect only once.
    pub request_id: RequestId,
    /// The service.
    pub name: String,
    /// The old version; none: all old versions.
    pub version: Option<u32>,
    /// Repeating the request with the same key has no further effect.
    pub idempotency_key: Option<String>,
}

impl ServiceRequest {
    /// The properties of this request.
    #[must_use]
    pub const fn operation(&self) -> Operation {
        use Effect::{Changes, Repeatable};
        let (name, attempt, effect) = match self {
            Self::List { .. } => ("list_services", "list the services", Repeatable),
            Self::Info { .. } => ("service_info", "look up a service", Repeatable),
            Self::Endpoints { .. } => ("service_endpoints", "find the instances of a service", Repeatable),
            Self::Requests { .. } => ("list_service_requests", "list the requests of a service", Repeatable),
            Self::Scale(_) => ("scale_service", "scale a service", Changes),
            Self::Restart(_) => ("restart_service", "restart a service", Changes),
            Self::Move(_) => ("move_jobs", "move jobs to the newest version", Changes),
        };
        Operation { name, attempt, effect, access: Access::Clients, reach: Reach::Team, answered: Answered::AtOnce }
    }
}
