//! Version 4: workspaces. Version 5: the files that they were given, the times of files, and code that the cache does not know.

use quorla_api::{JobWorkspace, WorkspaceFiles, WorkspaceVersion};
use quorla_ledger::{
    cache::Unkept,
    files::{FilesCommand, FilesDigest, FilesRefusal, GivenFiles, NameRecord, SetTimes},
    ids::{Fence, JobId, TeamId},
    tables,
};

use super::Golden;

#[test]
fn workspaces_keep_their_bytes() {
    let mut golden = Golden::read("workspaces_v4.hex", include_str!("workspaces_v4.hex"));
    let digest = FilesDigest([1; 32]);
    let saved = Some(WorkspaceVersion { version: 2, digest });
    golden.check("JobWorkspace", &JobWorkspace { name: "w".into(), start: None, saved });
    golden.check("SaveWorkspace", &FilesCommand::SaveWorkspace { job: JobId(3), fence: Fence(4), digest });
    golden.check("WorkspaceIsInUse", &FilesRefusal::WorkspaceIsInUse { job: JobId(3) });
    golden.finish();
}

#[test]
fn what_prevents_stale_results_keeps_its_bytes() {
    let mut golden = Golden::read("stale_v5.hex", include_str!("stale_v5.hex"));
    let digest = FilesDigest([1; 32]);
    golden.check("NoteTimes", &FilesCommand::NoteTimes(TeamId(2), digest, "x".into()));
    golden.check("UpdateWorkspace", &FilesCommand::UpdateWorkspace { job: JobId(3), fence: Fence(4), digest });
    golden.check("WorkspaceHasOtherFiles", &FilesRefusal::WorkspaceHasOtherFiles);
    golden.check("WorkspaceFiles", &vec![WorkspaceFiles::Update, WorkspaceFiles::Initial]);
    let given = vec![GivenFiles { version: 3, files: Vec::new() }];
    golden.check("Name", &NameRecord { name: "w".into(), versions: Vec::new(), given, has_separate_home: true });
    golden.check("SetTimes", &SetTimes(vec![(TeamId(2), "x".into())]));
    golden.check_bytes("KeyOfSetTimes", &tables::set_times(digest));
    golden.check("Unkept", &vec![Unkept::CodeIsOnNode, Unkept::StepCodeUnknown]);
    golden.finish();
}
