//! The ids of traces and spans, W3C's `traceparent`, and the choice of the traces that are sent.
//!
//! R93: ids are derived from job ids and fences, and sampling from the trace's id, so every node comes to the same result.
//! Derived ids are stored in records, so the way to derive them must never change.

use std::borrow::Cow;
use std::fmt;
use std::str::FromStr;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::definition::DefinitionRequest;
use crate::ids::JobId;
use crate::request::Request;

/// The variable with the [`Traceparent`] of a process.
pub const TRACEPARENT_VARIABLE: &str = "TRACEPARENT";
/// The HTTP header with the [`Traceparent`] of a request.
pub const TRACEPARENT_HEADER: &str = "traceparent";

/// The bits of a trace's id that W3C expects to be random.
const RANDOM_BITS: u32 = 56;

/// The id of a trace. Its text has 32 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TraceId(pub [u8; 16]);

/// The id of a span. Its text has 16 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SpanId(pub [u8; 8]);

/// A span that others can be children of, as in W3C's header `traceparent`.
///
/// ```
/// # use quorla_api as quorla_client;
/// let parent: quorla_client::Traceparent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01".parse()?;
/// assert!(parent.is_sampled);
/// # Ok::<(), quorla_client::ParseTraceparentError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Traceparent {
    /// Its trace.
    pub trace: TraceId,
    /// The span.
    pub span: SpanId,
    /// Whether the span is sent to a collector.
    pub is_sampled: bool,
}

/// Text that is not a valid [`Traceparent`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("read a traceparent: it must look like 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01")]
pub struct ParseTraceparentError;

/// The trace of a job, and its parent there.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lineage {
    /// The trace.
    pub trace: TraceId,
    /// The span of the caller that has submitted the topmost job, and whether that span is sampled.
    pub caller: Option<(SpanId, bool)>,
    /// The span of the job, run or array that this job is a part of.
    pub above: Option<SpanId>,
}

/// Decides which traces are sent.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Sampler {
    /// Whether a caller's decision counts, if there is one.
    pub follows_caller: bool,
    /// The share of the other traces that is sent, from 0 to 1.
    pub ratio: f64,
}

/// The trace of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TraceView {
    /// Its id: 32 hexadecimal digits.
    pub id: String,
    /// Whether its spans are sent to a collector.
    pub sampled: bool,
    /// Its page, if `traces.view_url` is configured and it is sampled.
    pub url: Option<String>,
}

impl TraceId {
    /// The trace that begins with this job.
    #[must_use]
    pub fn of_job(job: JobId) -> Self {
        Self::from_bits((u128::from(derive(job, 0, 0)) << 64) | u128::from(derive(job, 1, 0)))
    }

    /// The id with these bits. Zero is not a valid id, and becomes 1.
    #[must_use]
    pub fn from_bits(bits: u128) -> Self {
        Self(bits.max(1).to_be_bytes())
    }
}

impl SpanId {
    /// The span of a whole job.
    #[must_use]
    pub fn of_job(job: JobId) -> Self {
        Self::from_bits(derive(job, 2, 0))
    }

    /// The span of one attempt.
    #[must_use]
    pub fn of_attempt(job: JobId, fence: u64) -> Self {
        Self::from_bits(derive(job, 3, fence))
    }

    /// The span of the wait before an attempt, or else of the wait before the job's end.
    #[must_use]
    pub fn of_wait(job: JobId, fence: Option<u64>) -> Self {
        Self::from_bits(fence.map_or_else(|| derive(job, 4, 0), |fence| derive(job, 5, fence)))
    }

    /// The id with these bits. Zero is not a valid id, and becomes 1.
    #[must_use]
    pub fn from_bits(bits: u64) -> Self {
        Self(bits.max(1).to_be_bytes())
    }
}

impl Lineage {
    /// The lineage of a job that starts a trace.
    #[must_use]
    pub fn of_root(job: JobId) -> Self {
        Self { trace: TraceId::of_job(job), caller: None, above: None }
    }

    /// The lineage of the steps or tasks of `job`, given the lineage of `job`.
    #[must_use]
    pub fn below(self, job: JobId) -> Self {
        Self { above: Some(SpanId::of_job(job)), ..self }
    }

    /// The parent of the job's span.
    #[must_use]
    pub fn parent(self) -> Option<SpanId> {
        self.above.or(self.caller.map(|(span, _)| span))
    }

    /// The parent for spans of an attempt's program. A cluster without a sampler sends no spans, and so passes on the
    /// caller's span.
    #[must_use]
    pub fn of_attempt(self, job: JobId, fence: u64, sampler: Option<Sampler>) -> Option<Traceparent> {
        let own = sampler.map(|sampler| (SpanId::of_attempt(job, fence), sampler.samples(self)));
        own.or(self.caller).map(|(span, is_sampled)| Traceparent { trace: self.trace, span, is_sampled })
    }
}

impl From<Traceparent> for Lineage {
    fn from(caller: Traceparent) -> Self {
        Self { trace: caller.trace, caller: Some((caller.span, caller.is_sampled)), above: None }
    }
}

impl Sampler {
    /// Whether the spans of this trace are sent.
    #[must_use]
    pub fn samples(self, lineage: Lineage) -> bool {
        if let Some((_, is_sampled)) = lineage.caller.filter(|_| self.follows_caller) {
            return is_sampled;
        }
        // As in OpenTelemetry's consistent sampling, a lower ratio keeps a subset of the traces of a higher one.
        let all = 1_u128 << RANDOM_BITS;
        let below_top = all - 1 - u128::from_be_bytes(lineage.trace.0) % all;
        self.ratio >= 1.0 || (below_top as f64) < self.ratio * all as f64
    }
}

impl Request {
    /// Makes the jobs that it creates children of this span, unless they name another. Steps stay children of their job.
    pub fn set_traceparent(&mut self, parent: Traceparent) {
        self.each_traceparent(|own| *own = own.or(Some(parent)));
    }

    /// Whether [`Self::set_traceparent`] can change it.
    #[must_use]
    pub const fn takes_traceparent(&self) -> bool {
        matches!(
            self,
            Self::Submit(_)
                | Self::Run(_)
                | Self::SubmitMany(_)
                | Self::SubmitArray(_)
                | Self::SubmitGraph(_)
                | Self::Definition(DefinitionRequest::Run(_) | DefinitionRequest::Publish(_))
        )
    }

    fn each_traceparent(&mut self, change: impl Fn(&mut Option<Traceparent>)) {
        match self {
            Self::Submit(submit) | Self::Run(submit) => change(&mut submit.job.traceparent),
            Self::SubmitMany(submits) => submits.iter_mut().for_each(|submit| change(&mut submit.job.traceparent)),
            Self::SubmitArray(array) => change(&mut array.job.traceparent),
            Self::SubmitGraph(graph) => graph.jobs.iter_mut().for_each(|one| change(&mut one.job.traceparent)),
            Self::Definition(DefinitionRequest::Run(run)) => change(&mut run.traceparent),
            Self::Definition(DefinitionRequest::Publish(event)) => change(&mut event.traceparent),
            _ => {}
        }
    }
}

impl FromStr for Traceparent {
    type Err = ParseTraceparentError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut parts = text.trim_matches([' ', '\t']).split('-');
        let mut next = |digits: usize| {
            let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
            let part = parts.next().filter(|part| part.len() == digits && part.bytes().all(is_digit));
            part.and_then(|part| u128::from_str_radix(part, 16).ok()).ok_or(ParseTraceparentError)
        };
        let [version, trace, span, flags] = [next(2)?, next(32)?, next(16)?, next(2)?];
        // Later versions may add fields.
        if version == 0xff || (version == 0 && parts.next().is_some()) || trace == 0 || span == 0 {
            return Err(ParseTraceparentError);
        }
        let span = SpanId::from_bits(u64::try_from(span).expect("16 digits fit 64 bits"));
        Ok(Self { trace: TraceId::from_bits(trace), span, is_sampled: flags & 1 == 1 })
    }
}

impl fmt::Display for Traceparent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "00-{}-{}-{:02x}", self.trace, self.span, u8::from(self.is_sampled))
    }
}

impl fmt::Display for TraceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

impl fmt::Display for SpanId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", u64::from_be_bytes(self.0))
    }
}

impl fmt::Debug for TraceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Debug for SpanId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Serialize for Traceparent {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match serializer.is_human_readable() {
            true => serializer.collect_str(self),
            false => (self.trace, self.span, self.is_sampled).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Traceparent {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            return String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom);
        }
        let (trace, span, is_sampled): (TraceId, SpanId, bool) = Deserialize::deserialize(deserializer)?;
        // A collector may refuse a whole batch for one such id.
        if trace.0 == [0; 16] || span.0 == [0; 8] {
            return Err(serde::de::Error::custom("the ids in a traceparent must not be zero"));
        }
        Ok(Self { trace, span, is_sampled })
    }
}

impl JsonSchema for Traceparent {
    fn schema_name() -> Cow<'static, str> {
        "Traceparent".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "description": "A span that others can be children of, as in W3C's header `traceparent`.",
            "pattern": "^00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}$",
            "examples": ["00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"],
        })
    }
}

/// 64 evenly spread bits for one purpose. Each round is the finalizer of SplitMix64.
fn derive(job: JobId, purpose: u64, fence: u64) -> u64 {
    let bytes = job.0.to_be_bytes();
    let halves = bytes.as_chunks::<8>().0.iter().map(|half| u64::from_be_bytes(*half));
    halves.chain([purpose, fence]).fold(0, |state: u64, word| {
        let mixed = (state ^ word).wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{any, proptest};

    use super::{JobId, Lineage, Sampler, SpanId, TraceId, Traceparent};
    use crate::codec::{decode_body, encode_body};

    const EXAMPLE: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

    #[test]
    fn a_traceparent_is_read_as_w3c_says() {
        let later = format!("cc{}-more", &EXAMPLE[2..]);
        for text in [EXAMPLE, &format!(" {EXAMPLE}\t"), &later, &EXAMPLE.replace("-01", "-03")] {
            assert_eq!(text.parse::<Traceparent>().unwrap().to_string(), EXAMPLE, "{text}");
        }
        let with = |old: &str, new: &str| EXAMPLE.replacen(old, new, 1);
        let zero = |part: &str| with(part, &"0".repeat(part.len()));
        let wrong = [with("00", "ff"), with("4b", "4B"), with("4b", "+b"), with("-01", "-01-"), with("-01", "")];
        for text in wrong.into_iter().chain([zero(&EXAMPLE[3..35]), zero(&EXAMPLE[36..52])]) {
            assert!(text.parse::<Traceparent>().is_err(), "{text}");
        }
    }

    #[test]
    fn derived_ids_never_change() {
        let job = JobId((1 << 80) | 2);
        assert_eq!(TraceId::of_job(job).to_string(), "f4b7932c10927c2a8fd4d158776f73aa");
        assert_eq!(SpanId::of_job(job).to_string(), "e50e4be6af409813");
        assert_eq!(SpanId::of_attempt(job, 7).to_string(), "fc18ba030910dc6b");
    }

    #[test]
    fn a_ratio_keeps_its_share_and_a_subset_of_a_higher_one() {
        let kept = |ratio| -> Vec<u128> {
            let sampler = Sampler { follows_caller: true, ratio };
            (0..10_000).filter(|random| sampler.samples(Lineage::of_root(JobId::from_parts(1, *random)))).collect()
        };
        let [none, tenth, half, all] = [0.0, 0.1, 0.5, 1.0].map(kept);
        assert_eq!((none.len(), all.len()), (0, 10_000));
        assert!((900..1_100).contains(&tenth.len()), "{}", tenth.len());
        assert!(tenth.iter().all(|random| half.binary_search(random).is_ok()));
    }

    #[test]
    fn an_attempt_gets_its_own_span_or_else_that_of_the_caller() {
        let caller = EXAMPLE.parse::<Traceparent>().unwrap();
        let job = JobId(9);
        let step = Lineage::from(caller).below(JobId(8));
        let own = Traceparent { span: SpanId::of_attempt(job, 1), ..caller };
        let sampler = |follows_caller| Some(Sampler { follows_caller, ratio: 0.0 });
        assert_eq!(step.of_attempt(job, 1, sampler(true)), Some(own));
        assert_eq!(step.of_attempt(job, 1, sampler(false)), Some(Traceparent { is_sampled: false, ..own }));
        assert_eq!(step.of_attempt(job, 1, None), Some(caller));
        assert_eq!(Lineage::of_root(job).of_attempt(job, 1, None), None);
    }

    proptest! {
        #[test]
        fn text_and_bytes_keep_a_traceparent(trace in any::<u128>(), span in any::<u64>(), is_sampled in any::<bool>()) {
            let parent = Traceparent { trace: TraceId::from_bits(trace), span: SpanId::from_bits(span), is_sampled };
            assert_eq!(parent.to_string().parse(), Ok(parent));
            let bytes = encode_body(&Some(parent)).unwrap();
            assert_eq!(decode_body::<Option<Traceparent>>(&bytes).unwrap(), Some(parent));
        }

        #[test]
        fn a_changed_character_is_refused_or_read_back(at in 3..53_usize, new in any::<char>()) {
            let text = format!("{}{new}{}", &EXAMPLE[..at], &EXAMPLE[at + 1..]);
            assert!(text.parse::<Traceparent>().ok().is_none_or(|parent| parent.to_string() == text));
        }
    }
}
