//! Gathers what the archive keeps of an ended job: all that clients can see of it, built by the code that builds their
//! views.

use quorla_api::{JobId, JobValue, StepView};
use quorla_job_archive::{Details, EndedJob};
use quorla_ledger::record::JobRecord;

use crate::{
    archive::Archiver,
    output::logs,
    people::{fingerprint, name_in_job, name_of},
    reading::Reading,
    result::ApiResult,
    search::error_texts,
    step::{self, replay},
    value::{self, InputAccess},
    view::summary_of,
};

impl Archiver {
    /// A job, array or task; `None` if the ledger has removed it. Blocks.
    pub(super) fn ended_job(&self, reading: &Reading, job: JobId) -> ApiResult<Option<EndedJob>> {
        let (team, principal, record) = match (reading.array(job)?, job.is_array()) {
            (Some(array), _) => (array.record.team(), array.record.principal, None),
            (None, true) => return Ok(None),
            (None, false) => match reading.job(job)? {
                Some(record) => (record.team(), record.principal, Some(record)),
                None => return Ok(None),
            },
        };
        let Some(summary) = summary_of(reading, job)? else { return Ok(None) };
        let mut view = self.views.show(reading, job, None, "archive a job")?;
        view.submitted_by = Some(name_of(&self.ledger, principal));
        name_in_job(&self.ledger, &mut view);
        replay::complete(reading, &mut view)?;
        let mut input =
            JobValue { job, state: summary.state, value: None, file: None, is_json: false, bytes_omitted: 0 };
        let mut result = input.clone();
        // Large values stay in their file sets, which the view names.
        value::input(reading, &mut input)?;
        value::result(reading, &mut result)?;
        let record = record.as_ref();
        let tails =
            record.iter().flat_map(|record| record.attempts.iter().map(|it| logs::recorded(reading, record, it)));
        let details = Details {
            input_owner: InputAccess::Own(principal).covers(reading, job)?.then(|| fingerprint(principal)),
            input,
            result,
            errors: error_texts(&self.ledger, reading, &summary)?,
            tails: tails.collect::<ApiResult<_>>()?,
            step: record.map_or(Ok(None), |record| as_step(reading, record))?,
            steps_list: record.and_then(|record| record.extras.as_ref()?.list),
            summary,
        };
        let in_list = record.and_then(|record| Some(record.step_of()?.list));
        Ok(Some(EndedJob { view, team, in_list, details }))
    }
}

/// The job as a step of its program, if it is one.
fn as_step(reading: &Reading, record: &JobRecord) -> ApiResult<Option<StepView>> {
    let Some(of) = record.step_of() else { return Ok(None) };
    let step = reading.steps_from(of.list, of.number, 1)?.pop().filter(|step| step.job == record.id);
    step.map(|step| step::shown(reading, of.number, step)).transpose()
}
