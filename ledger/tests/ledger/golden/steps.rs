//! Stored records of steps, of keys and of the limits of queues.

use quorla_ledger::{
    ids::{JobId, Principal, TeamId},
    key::{JobKey, KeyRecord, Message, StateRecord, StateSource},
    record::{Ends, JobExtras, QueueLimitsRecord, Stored},
    spec::{After, Restart, When},
    step::{StepList, StepOf, StepRecord},
    terminal::SessionRecord,
    units::{Bytes, Millis},
};

use super::{
    Golden,
    commands::{job, question, queue_limits},
    definitions::{origin, progress},
};

pub(super) fn check(golden: &mut Golden) {
    golden.check(
        "StepList",
        &Stored::V1(StepList { holder: job(), steps: 300, bytes: Bytes(4), expires: true, notes: None }),
    );
    golden.check("Step", &Stored::V1(step()));
    let limits = QueueLimitsRecord {
        name: "batch".into(),
        limits: queue_limits(),
        ends: vec![Ends { until: Millis(9), count: 1 }],
        team: TeamId::DEFAULT,
        fair_by: None,
        retention: None,
        starts: None,
        breaker: None,
    };
    golden.check("QueueLimits", &Stored::V1(limits));
    let message = Message { job: job(), key: [5; 16], digest: [4; 16] };
    let key = KeyRecord {
        calls: 300,
        version: 7,
        version_bytes: vec![Bytes(300), Bytes(28)],
        state_bytes: Some(4),
        changed_at: Millis(9),
        messages: vec![message],
    };
    golden.check("FunctionKey", &Stored::V1(key));
    for (name, from, state) in [
        ("StateOfCall", StateSource::Call(job()), Some(b"{}".to_vec())),
        ("StateReset", StateSource::Reset(Principal([6; 32])), None),
        ("StateRollback", StateSource::Rollback { by: Principal([6; 32]), to: 300 }, Some(vec![])),
    ] {
        golden.check(name, &Stored::V1(StateRecord { at: Millis(9), from, state }));
    }
}

pub(super) fn job_extras() -> JobExtras {
    let step_of = StepOf { job: JobId(6), list: JobId(5), number: 300, depth: 2 };
    JobExtras {
        is_counted: false,
        debounce: None,
        cache: None,
        session: Some(SessionRecord { resumes: true, person: Some("ann".into()) }),
        step_of: Some(step_of),
        list: Some(job()),
        failed_attempts: 3,
        awaited: vec![job()],
        question: Some(Box::new(question())),
        restart: Restart::Always,
        key: Some(JobKey { name: "ann".into(), has_turn: true }),
        after: vec![After { job: job(), when: When::Failure }],
        unmet: Some(After { job: job(), when: When::End }),
        origin: Some(Box::new(origin())),
        run: Some(Box::new(progress())),
        notify: Some("https://example.com".into()),
        notify_options: None,
        flow: None,
        service: None,
        fair: None,
        trace: None,
        function_version: None,
        workspace: None,
        budget_waits: 0,
        unique: None,
        settled_in: 0,
        trial: None,
    }
}

fn step() -> StepRecord {
    StepRecord {
        name: "plan".into(),
        count: 2,
        input: [6; 16],
        job: job(),
        requester: JobId(6),
        failed_attempts: 3,
        marks: None,
    }
}
