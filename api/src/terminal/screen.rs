//! The screen of a session as lines of styled text. Viewers never get a program's own escape sequences.

use serde::{Deserialize, Serialize};

use crate::job::WindowSize;

/// What has changed on a screen since the version that a viewer named.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Screen {
    /// The attempt of the job. The first screen of each attempt has all lines.
    pub attempt: u32,
    /// The node that runs it.
    pub node: String,
    /// Rises with each change.
    pub version: u64,
    /// If it has changed, `lines` has all lines.
    pub size: WindowSize,
    /// Lines that have scrolled off the top, the oldest first. The node keeps only the newest ones.
    pub history: Vec<Line>,
    /// The lines that have changed, each with its row.
    pub lines: Vec<(u16, Line)>,
    /// Where the cursor is.
    pub cursor: Cursor,
    /// The modes that the program has turned on.
    pub modes: Vec<InputMode>,
    /// Whether the program has rung the bell.
    pub bell: bool,
    /// The name of the viewer who has the keyboard.
    pub typist: Option<String>,
    /// Whether that is the viewer who asked.
    pub has_keyboard: bool,
}

impl Screen {
    /// The text of `lines`, without styles, control characters and empty lines at the end.
    #[must_use]
    pub fn text(&self) -> String {
        let row = |line: &Line| line.iter().map(|span| span.text.replace(char::is_control, "")).collect::<String>();
        self.lines.iter().map(|(_, line)| row(line)).collect::<Vec<_>>().join("\n").trim_end().to_owned()
    }
}

/// One row of a screen, without the blanks at its end.
pub type Line = Vec<Span>;

/// Text in one style. Either each character takes one column, or it is one wide or combined character.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Span {
    /// The text.
    pub text: String,
    /// Its width.
    pub columns: u16,
    /// Its look.
    pub style: Style,
}

/// The look of text.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Style {
    /// The colour of the text; none: the viewer's own.
    pub foreground: Option<Color>,
    /// The colour behind it; none: the viewer's own.
    pub background: Option<Color>,
    /// Bold.
    pub bold: bool,
    /// Faint.
    pub dim: bool,
    /// Italic.
    pub italic: bool,
    /// Underlined.
    pub underline: bool,
    /// With the two colours swapped.
    pub inverse: bool,
}

/// A colour.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Color {
    /// One of the 256 colours of xterm.
    Indexed(u8),
    /// Red, green and blue.
    Rgb(u8, u8, u8),
}

/// The cursor. Rows and columns count from 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cursor {
    /// Its row.
    pub row: u16,
    /// Its column.
    pub column: u16,
    /// Whether the program hides it.
    pub is_hidden: bool,
}

/// A mode that changes which bytes a terminal sends for keys and for the mouse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum InputMode {
    /// The cursor keys send `ESC O A` instead of `ESC [ A`.
    CursorKeys,
    /// The keypad sends sequences instead of digits.
    Keypad,
    /// Pasted text is marked.
    BracketedPaste,
    /// Presses and releases of mouse buttons are reported.
    MouseButtons,
    /// So is motion while a button is pressed.
    MouseDrag,
    /// So is all motion.
    MouseMotion,
    /// Reports of the mouse have the SGR format.
    MouseSgr,
}
