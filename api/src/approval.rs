//! Which tools of an AI assistant need a person's approval.

/// Which tools of the MCP server ask a person before they change something.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Approval {
    /// No tool.
    None,
    /// The tool that answers the questions of jobs, which are meant for people.
    Answers,
    /// The tools that change or end something that exists. Those that start jobs need none.
    Destructive,
    /// All tools that change something.
    Changes,
}

impl Approval {
    /// All values.
    pub const ALL: [Self; 4] = [Self::None, Self::Answers, Self::Destructive, Self::Changes];

    /// Its name in flags and in the configuration.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Answers => "answers",
            Self::Destructive => "destructive",
            Self::Changes => "changes",
        }
    }

    /// The value with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|approval| approval.as_str() == name)
    }
}
