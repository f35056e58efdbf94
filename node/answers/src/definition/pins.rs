//! The content that a version of a definition gets for the names of its images, and of the file sets of a service.
//!
//! The ledger gives each name its newest content. R225: a request can choose other content for it, so that it applies what a
//! dry run has shown, or keeps what runs.

use quorla_api::{ErrorBody, ErrorCode, FilesDigest, FilesRef, ImageRef, SetPin};
use quorla_ledger::{definition::Template, files::NameRecord, tables, version::SANDBOXES_UNTRUSTED};

use super::template::template;
use crate::{reading::Reading, result::ApiResult};

/// The content of the names, before and after a definition is applied.
pub(super) struct Pins {
    pub(super) previous: Vec<SetPin>,
    /// Unknown names are left out.
    pub(super) next: Vec<SetPin>,
}

impl Pins {
    /// `current` is the stored version, `new` is not pinned yet, and `chosen` are the pins of the request.
    pub(super) fn find(
        reading: &Reading,
        current: Option<&Template>,
        new: &Template,
        chosen: &[SetPin],
    ) -> ApiResult<Self> {
        let previous = current.map_or_default(of_stored);
        let mut next: Vec<SetPin> = Vec::new();
        for set in new.sets_to_pin() {
            let FilesRef::Name { name, version } = &set else { continue };
            if SetPin::find(&next, &set).is_some() {
                continue;
            }
            let record: Option<NameRecord> = reading.record(&tables::files_name(reading.team(), name))?;
            let has_had = |digest: FilesDigest| {
                SetPin::find(&previous, &set) == Some(digest)
                    || record.iter().flat_map(|record| &record.versions).any(|kept| kept.digest == digest)
            };
            let digest = match SetPin::find(chosen, &set) {
                Some(digest) if has_had(digest) => Some(digest),
                Some(digest) => {
                    let message =
                        format!("apply a definition: {set} no longer has a version with the content {digest}");
                    return Err(ErrorBody::new(ErrorCode::NotFound, message).hint("Review the changes again."));
                }
                None => record.as_ref().and_then(|record| Some(record.version(*version)?.digest)),
            };
            next.extend(digest.map(|digest| SetPin { set, digest }));
        }
        Ok(Self { previous, next })
    }

    /// What [`Template::pinned_sets`] will be once this template is applied.
    pub(super) fn digests(&self, new: &Template) -> Vec<FilesDigest> {
        new.sets_to_pin().filter_map(|set| set.digest().or_else(|| SetPin::find(&self.next, &set))).collect()
    }
}

/// Replaces the chosen names with their digests, as the ledger does with all others.
pub(super) fn pin(new: &mut Template, chosen: &[SetPin]) {
    for spec in new.plan.iter_mut().map(|step| &mut step.spec).chain([&mut new.spec]) {
        if let Some(image) = spec.program.options.image.as_deref_mut().filter(|image| image.digest().is_none())
            && let Some(digest) = SetPin::find(chosen, &image.set())
        {
            *image = ImageRef::Pinned { name: image.name().cloned(), digest };
        }
    }
    if new.definition.is_service() {
        for files in new.spec.program.options.files.iter_mut().filter(|files| is_name(&files.set)) {
            if let Some(digest) = SetPin::find(chosen, &files.set) {
                files.set = digest.into();
            }
        }
    }
}

/// The stored jobs have digests in place of the names, so they are built again for these.
fn of_stored(stored: &Template) -> Vec<SetPin> {
    let written = template(&stored.definition, SANDBOXES_UNTRUSTED);
    let mut pins: Vec<SetPin> = Vec::new();
    for (set, pinned) in written.sets_to_pin().zip(stored.sets_to_pin()) {
        if let Some(digest) = pinned.digest()
            && is_name(&set)
            && SetPin::find(&pins, &set).is_none()
        {
            pins.push(SetPin { set, digest });
        }
    }
    pins
}

const fn is_name(set: &FilesRef) -> bool {
    matches!(set, FilesRef::Name { .. })
}
