//! Streams of each format: whole, cut at each event, and with their events changed at random.

use quorla_api::ModelEndpoint::{self, Chat, Messages, Responses};
use rand::rngs::StdRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use serde_json::json;

use super::*;
use crate::format;
use crate::usage::Usage;

/// A stream with 3 input and 9 output tokens.
struct Sample {
    endpoint: ModelEndpoint,
    events: Vec<Value>,
    /// How many events it takes to the first content, to a whole answer, and to the final usage.
    counts: [usize; 3],
    /// Where its answer has the text.
    text_at: &'static str,
}

fn samples() -> [Sample; 3] {
    let choice = |delta: Value, end: &str| json!({"choices": [{"index": 0, "delta": delta, "finish_reason": end}]});
    let chat = vec![
        json!({"choices": [], "prompt_filter_results": [{}]}),
        choice(json!({"role": "assistant", "content": ""}), ""),
        choice(json!({"content": "Hel"}), ""),
        choice(json!({"content": "lo"}), ""),
        choice(json!({}), "stop"),
        json!({"choices": [], "usage": {"prompt_tokens": 3, "completion_tokens": 9}}),
    ];
    let usage = json!({"input_tokens": 3, "output_tokens": 9});
    let responses = vec![
        json!({"type": "response.created", "response": {"usage": null}}),
        json!({"type": "response.output_item.added", "item": {}}),
        json!({"type": "response.output_text.delta", "delta": "Hello"}),
        json!({"type": "response.output_item.done", "item": {"content": [{"text": "Hello"}]}}),
        json!({"type": "response.completed", "response": {"output": [], "usage": usage}}),
    ];
    let delta = |text: &str| json!({"type": "content_block_delta", "index": 0, "delta": {"type": "t", "text": text}});
    let messages = vec![
        json!({"type": "message_start", "message": {"usage": {"input_tokens": 3, "output_tokens": 1}}}),
        json!({"type": "content_block_start", "index": 0, "content_block": {"type": "text", "text": ""}}),
        json!({"type": "ping"}),
        delta("Hel"),
        delta("lo"),
        json!({"type": "content_block_stop", "index": 0}),
        json!({"type": "message_delta", "delta": {"stop_reason": "end"}, "usage": {"input_tokens": 0, "output_tokens": 9}}),
        json!({"type": "message_stop"}),
    ];
    [
        Sample { endpoint: Chat, events: chat, counts: [3, 5, 6], text_at: "/choices/0/message/content" },
        Sample { endpoint: Responses, events: responses, counts: [3, 5, 5], text_at: "/output/0/content/0/text" },
        Sample { endpoint: Messages, events: messages, counts: [4, 7, 7], text_at: "/content/0/text" },
    ]
}

/// Returns also what the caller has got.
fn read(endpoint: ModelEndpoint, sent: &[Value]) -> (Events, String) {
    let mut events = Events::new(format::of(endpoint).assembly(1).unwrap(), true);
    let mut got = String::new();
    for event in sent {
        events.add(None, &event.to_string(), event.clone());
        got.push_str(events.take_released());
        if events.has_ended() {
            break;
        }
    }
    (events, got)
}

#[test]
fn a_stream_begins_with_content_is_whole_only_at_its_end_and_holds_that_end_back() {
    for Sample { endpoint, events: all, counts: [content, whole, usage], text_at } in samples() {
        for count in 0..=all.len() {
            let case = format!("{count} events of {endpoint:?}");
            let (events, got) = read(endpoint, &all[..count]);
            assert_eq!(got.matches("data: ").count(), if count < content { 0 } else { count.min(whole - 1) }, "{case}");
            let known = events.reported().filter(|reported| reported.is_final).map(|reported| reported.usage);
            let expected = Usage { input_tokens: 3, output_tokens: 9, ..Usage::default() };
            assert_eq!(known, (count >= usage).then_some(expected), "{case}");
            let body = events.into_answer().ok().map(|answer| serde_json::from_slice::<Value>(&answer.body).unwrap());
            let text = body.as_ref().map(|body| body.pointer(text_at).unwrap());
            assert_eq!(text, (count >= whole).then_some(&json!("Hello")), "{case}");
        }
    }
}

#[test]
fn done_alone_does_not_prove_that_an_answer_is_whole() {
    let [chat, ..] = samples();
    let with_usage = [&chat.events[..4], &chat.events[5..]].concat();
    for (sent, is_whole) in [(&chat.events[..4], false), (&with_usage[..], true), (&chat.events[5..], false)] {
        let (mut events, _) = read(Chat, sent);
        events.add_done();
        assert_eq!(events.into_answer().is_ok(), is_whole, "{sent:?}");
    }
}

#[test]
fn a_last_event_alone_does_not_prove_that_an_answer_is_whole() {
    let [_, responses, messages] = samples();
    let completed = |response: Value| vec![json!({"type": "response.completed", "response": response})];
    for (endpoint, sent) in [
        (Responses, [responses.events[..4].to_vec(), completed(json!({"status": "failed", "error": null}))].concat()),
        (Responses, completed(json!({"status": "in_progress", "output": []}))),
        (Responses, completed(json!({}))),
        (Messages, messages.events[1..].to_vec()),
    ] {
        assert!(read(endpoint, &sent).0.into_answer().is_err(), "{sent:?}");
    }
}

#[test]
fn input_that_moves_into_the_cache_counts_once() {
    for first in [json!({"input_tokens": 70}), json!({"input_tokens": 0, "cache_creation_input_tokens": 70})] {
        let last = json!({"input_tokens": 0, "cache_creation_input_tokens": 0, "cache_read_input_tokens": 70, "output_tokens": 9});
        let (events, _) = read(Messages, &[json!({"message": {"usage": first}}), json!({"usage": last})]);
        let expected = Usage { input_tokens: 70, cached_tokens: 70, output_tokens: 9, ..Usage::default() };
        assert_eq!(events.reported().unwrap().usage, expected);
    }
}

#[test]
fn the_tier_and_the_usage_of_tools_are_read_in_each_format() {
    let tools = json!({"image_gen": {"input_tokens": 5, "output_tokens": 7}, "web_search": {"num_requests": 2}});
    let usage = json!({"input_tokens": 3, "output_tokens": 9});
    let response = json!({"usage": usage, "service_tier": "priority", "tool_usage": tools});
    let created = json!({"response": {"service_tier": "auto"}});
    let started = json!({"message": {"usage": {"input_tokens": 3, "service_tier": "standard", "speed": "fast"}}});
    let searched = json!({"usage": {"output_tokens": 9, "server_tool_use": {"web_search_requests": 2}}});
    for (endpoint, sent, tier, tools) in [
        (Chat, [json!({"service_tier": "scale"}), json!({"usage": usage})], "scale", [0, 0, 0]),
        (Responses, [created, json!({"response": response})], "priority", [5, 7, 2]),
        (Messages, [started, searched], "fast", [0, 0, 2]),
    ] {
        let reported = read(endpoint, &sent).0.reported().unwrap();
        let Usage { image_input_tokens, image_output_tokens, searches, .. } = reported.usage;
        assert_eq!(
            (reported.tier.as_deref(), [image_input_tokens, image_output_tokens, searches]),
            (Some(tier), tools)
        );
    }
}

#[test]
fn whatever_a_provider_sends_the_recording_is_what_the_caller_gets() {
    let junk = [json!(null), json!(7), json!("a"), json!([]), json!([1, {}]), json!({}), json!({"index": []})];
    for seed in 0..1_000 {
        let mut random = StdRng::seed_from_u64(seed);
        for Sample { endpoint, events: mut sent, .. } in samples() {
            for event in &mut sent {
                spoil(event, &junk, &mut random);
            }
            if random.random_bool(0.3) {
                sent.shuffle(&mut random);
            }
            let (events, got) = read(endpoint, &sent);
            let Ok(answer) = events.into_answer() else { continue };
            let recording = answer.recording();
            assert!(serde_json::from_slice::<Value>(&recording).is_ok(), "seed {seed}");
            let rest = answer.events.unwrap().slice(answer.sent_bytes..);
            assert!(!rest.is_empty(), "seed {seed}");
            let replayed = Answer::from_recording(recording.to_vec()).events.unwrap();
            assert_eq!(replayed, [got.as_bytes(), &rest].concat(), "seed {seed}");
        }
    }
}

fn spoil(value: &mut Value, junk: &[Value], random: &mut StdRng) {
    let inner: Vec<&mut Value> = match value {
        Value::Object(fields) => fields.values_mut().collect(),
        Value::Array(items) => items.iter_mut().collect(),
        _ => return,
    };
    for value in inner {
        match random.random_bool(0.08) {
            true => value.clone_from(junk.choose(random).unwrap()),
            false => spoil(value, junk, random),
        }
    }
}
