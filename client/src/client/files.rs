//! Calls about file sets that take one request: looking them up, their names, and URLs.

use quorla_api::{
    ChangeFilesName, EntriesQuery, EntryPage, FilePart, FileRange, FileSet, FileUrl, FilesNameChange, FilesRef,
    FilesReply, FilesRequest, ImageName, NamedFiles, NamedFilesPage, NamesQuery, Reply, Request, SignFileUrl,
    StoreStatus,
};

use super::{Client, foreign};
use crate::connection::Dialer;
use crate::error::Error;
use crate::keeper::Keeper;
use crate::options::Options;

/// How long one request with content may take. Several of them share the network link, which may be slow.
const CONTENT_TIMEOUT_MS: u64 = 300_000;

/// Sends a request about files, and extracts the expected kind of reply.
macro_rules! files_for {
    ($client:expr, $request:expr, $reply:path) => {{
        let pick = |reply| match reply {
            $reply(value) => Some(value),
            _ => None,
        };
        $client.ask_of_files($request, pick).await
    }};
}
pub(super) use files_for;

impl Client {
    /// Looks up a set by its digest or name, or the files that a job has saved.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found`; with `invalid_request` if the job, or a task of the array, has not succeeded.
    pub async fn file_set(&self, set: FilesRef) -> Result<FileSet, Error> {
        Ok(self.partial_file_set(set).await?.whole("Client::partial_file_set")?)
    }

    /// As [`Client::file_set`], but also returns a part of a job's files. Its `shortfall` says what is missing.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found`.
    pub async fn partial_file_set(&self, set: FilesRef) -> Result<FileSet, Error> {
        files_for!(self, FilesRequest::Info(set), FilesReply::Info)
    }

    /// A page of the files in a set. [`Client::file_list`] returns all of them. For a job, see the `shortfall` of its set.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found`.
    pub async fn file_entries(&self, query: EntriesQuery) -> Result<EntryPage, Error> {
        files_for!(self, FilesRequest::Entries(query), FilesReply::Entries)
    }

    /// A part of one file.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found`.
    pub async fn read_file_range(&self, range: FileRange) -> Result<FilePart, Error> {
        files_for!(self, FilesRequest::ReadFile(range), FilesReply::Part)
    }

    /// A named set with its versions.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found`.
    pub async fn files_name(&self, name: &str) -> Result<NamedFiles, Error> {
        files_for!(self, FilesRequest::Name(name.to_owned()), FilesReply::Name)
    }

    /// A page of the named sets. `after` is `next` of the previous page.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn files_names(&self, after: Option<String>) -> Result<NamedFilesPage, Error> {
        files_for!(self, FilesRequest::Names(NamesQuery { after, read: self.read }), FilesReply::Names)
    }

    /// The images, each with its name and its newest version.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn images(&self) -> Result<Vec<NamedFiles>, Error> {
        let mut images = Vec::new();
        let mut after = Some(ImageName::FILES_PREFIX.to_owned());
        while after.as_ref().is_some_and(|name| name.starts_with(ImageName::FILES_PREFIX)) {
            let page = self.files_names(after).await?;
            images.extend(page.names.into_iter().filter_map(|named| {
                Some(NamedFiles { name: ImageName::of_files_name(&named.name)?.into(), versions: named.versions })
            }));
            after = page.next;
        }
        Ok(images)
    }

    /// Gives a name to a set, rolls the name back, or removes it. Returns the version that was added or removed.
    ///
    /// # Errors
    /// [`Error::Refused`] for an invalid name, and with `not_found` for an unknown set, name or version.
    pub async fn change_files_name(
        &self,
        name: &str,
        change: FilesNameChange,
        idempotency_key: Option<String>,
    ) -> Result<NamedFiles, Error> {
        let request_id = self.draw_request_id();
        let change = ChangeFilesName { request_id, name: name.to_owned(), change, idempotency_key };
        files_for!(self, FilesRequest::ChangeName(change), FilesReply::Name)
    }

    /// Creates a URL that needs no token. It works until it expires, or until this client's token ends.
    ///
    /// # Errors
    /// [`Error::Refused`] with `not_found`, or if the time is too long.
    pub async fn sign_file_url(&self, url: SignFileUrl) -> Result<FileUrl, Error> {
        let signed: FileUrl = files_for!(self, FilesRequest::Sign(url), FilesReply::Url)?;
        Ok(FileUrl { url: self.reachable_url(signed.url, &signed.path), ..signed })
    }

    /// How much the cluster stores, and which voters lack copies.
    ///
    /// # Errors
    /// [`Error::Unavailable`] when there is no quorum to read with.
    pub async fn files_status(&self) -> Result<StoreStatus, Error> {
        files_for!(self, FilesRequest::Status, FilesReply::Status)
    }

    pub(super) async fn ask_of_files<T>(
        &self,
        request: FilesRequest,
        pick: fn(FilesReply) -> Option<T>,
    ) -> Result<T, Error> {
        let request = Request::Files(request);
        match self.ask(&request, None).await? {
            Reply::Files(reply) => pick(reply).ok_or_else(|| foreign(&request)),
            _ => Err(foreign(&request)),
        }
    }

    /// R73: content has its own connection, so that submits and renewals of leases never wait behind it.
    pub(super) fn for_content(&self) -> Result<Self, Error> {
        if let Some(client) = self.inner.content.get() {
            return Ok(client.clone());
        }
        let given = self.inner.options.clone();
        let options = Options {
            addresses: self.addresses(),
            try_timeout_ms: given.try_timeout_ms.max(CONTENT_TIMEOUT_MS),
            cuts_last_try: false,
            on_stall: None,
            ..given
        };
        let identity = self.inner.identity.clone();
        let keeper = Keeper::start(Dialer::new(identity.clone(), options.hello())?.for_content(), &options);
        Ok(self.inner.content.get_or_init(|| Self::new(keeper, identity, options, self.read)).clone())
    }
}
