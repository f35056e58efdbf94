//! Turns what a program writes into a screen, and says what has changed since a version. Pure.
//!
//! Its memory is bounded by the size of the screen and by `HISTORY_BYTES_MAX`, whatever the program writes.

use std::{
    collections::VecDeque,
    num::NonZeroU16,
    panic::{AssertUnwindSafe, catch_unwind},
};

use quorla_api::{Color, Cursor, InputMode, Line, Screen, Span, Style, WindowSize, limits::WINDOW_ROWS_MAX};
use vt100::{Callbacks, Cell, MouseProtocolEncoding, MouseProtocolMode, Parser};

use crate::charset::Charsets;

/// Memory for the lines that have scrolled off the top: about 2,000 lines of plain text.
const HISTORY_BYTES_MAX: usize = 256 << 10;
/// The parser holds scrolled lines as whole rows of cells. They are made compact after this much input.
const PIECE_BYTES: usize = 128;
const TAB_COLUMNS: u16 = 8;
/// `clear` sends this. The parser erases only its own history, and does not report it.
const ERASE_HISTORY: [u8; 4] = *b"\x1b[3J";

/// A terminal emulator that reports what has changed on its screen.
pub struct Emulator {
    parser: Parser<Requests>,
    charsets: Charsets,
    version: u64,
    /// The lines that viewers were last given, each with the version in which it was found changed.
    lines: Vec<(u64, Line)>,
    /// The version of `lines`. They are only made when a viewer asks.
    lines_version: u64,
    history: VecDeque<(u64, Line)>,
    history_bytes: usize,
    bell_version: u64,
    /// The last bytes of output.
    latest: [u8; 4],
}

/// What the program asks of its terminal beyond drawing.
#[derive(Default)]
struct Requests {
    /// Answers that the program waits for.
    answers: Vec<u8>,
    /// A sequence that the parser knows, with the effect of one that it does not know.
    substitute: Vec<u8>,
    has_rung: bool,
}

impl Emulator {
    /// An empty screen.
    #[must_use]
    pub fn new(size: WindowSize) -> Self {
        Self {
            parser: parser(size),
            charsets: Charsets::default(),
            version: 1,
            lines: Vec::new(),
            lines_version: 0,
            history: VecDeque::new(),
            history_bytes: 0,
            bell_version: 0,
            latest: [0; 4],
        }
    }

    /// The size of the screen.
    #[must_use]
    pub fn size(&self) -> WindowSize {
        let (rows, columns) = self.parser.screen().size();
        WindowSize { columns: columns.get(), rows: rows.get() }
    }

    /// Rises with each change of the screen.
    #[must_use]
    pub const fn version(&self) -> u64 {
        self.version
    }

    /// Raises the version, so that viewers learn who has the keyboard.
    pub const fn touch(&mut self) {
        self.version += 1;
    }

    /// Takes output of the program. Returns the answers to its questions, such as where the cursor is.
    pub fn feed(&mut self, bytes: &[u8]) -> Vec<u8> {
        let bytes = self.charsets.translate(bytes);
        for piece in bytes.split_inclusive(|byte| *byte == b'J').flat_map(|part| part.chunks(PIECE_BYTES)) {
            self.change(|parser| {
                // These bytes end the sequences that have a substitute.
                for part in piece.split_inclusive(|byte| b"suDEZ".contains(byte)) {
                    parser.process(part);
                    let substitute = std::mem::take(&mut parser.callbacks_mut().substitute);
                    parser.process(&substitute);
                }
            });
            for byte in &piece[piece.len().saturating_sub(self.latest.len())..] {
                self.latest = [self.latest[1], self.latest[2], self.latest[3], *byte];
            }
            if self.latest == ERASE_HISTORY {
                self.history.clear();
                self.history_bytes = 0;
            }
        }
        let requests = std::mem::take(self.parser.callbacks_mut());
        if requests.has_rung {
            self.bell_version = self.version;
        }
        requests.answers
    }

    /// Changes the size of the screen.
    pub fn resize(&mut self, size: WindowSize) {
        let (rows, columns) = sides(size);
        self.change(|parser| parser.set_size(rows, columns));
        self.lines.clear();
    }

    /// What has changed since this version; everything for version 0. The fields about the session are left empty.
    pub fn changes(&mut self, since: u64) -> Screen {
        self.update_lines();
        let screen = self.parser.screen();
        let size = self.size();
        let (row, column) = screen.cursor_position();
        let lines = (0..).zip(&self.lines).filter(|(_, (version, _))| *version > since);
        let scrolled = self.history.partition_point(|(version, _)| *version <= since);
        Screen {
            version: self.version,
            size,
            history: self.history.range(scrolled..).map(|(_, line)| line.clone()).collect(),
            lines: lines.map(|(row, (_, line))| (row, line.clone())).collect(),
            cursor: Cursor { row, column: column.min(size.columns - 1), is_hidden: screen.hide_cursor() },
            modes: modes(screen),
            bell: since > 0 && self.bell_version > since,
            ..Screen::default()
        }
    }

    /// A job chooses the parser's input, so a bug in the parser must cost only that job's screen.
    fn change(&mut self, change: impl FnOnce(&mut Parser<Requests>)) {
        self.touch();
        let size = self.size();
        if catch_unwind(AssertUnwindSafe(|| change(&mut self.parser))).is_err() {
            tracing::warn!("the terminal emulator failed, and the screen of a session is cleared");
            self.parser = parser(size);
        }
        self.keep_history();
    }

    fn keep_history(&mut self) {
        let screen = self.parser.screen_mut();
        for age in (1..=screen.scrollback_len()).rev() {
            screen.set_scrollback(age);
            let line = line(screen, 0);
            self.history_bytes += bytes_of(&line);
            self.history.push_back((self.version, line));
        }
        screen.set_scrollback(0);
        screen.clear_scrollback();
        while self.history_bytes > HISTORY_BYTES_MAX {
            let (_, oldest) = self.history.pop_front().expect("the bytes are those of the lines");
            self.history_bytes -= bytes_of(&oldest);
        }
    }

    fn update_lines(&mut self) {
        if std::mem::replace(&mut self.lines_version, self.version) == self.version {
            return;
        }
        for row in 0..self.size().rows {
            let line = line(self.parser.screen(), row);
            match self.lines.get_mut(usize::from(row)) {
                Some((_, known)) if *known == line => {}
                Some(known) => *known = (self.version, line),
                None => self.lines.push((self.version, line)),
            }
        }
    }
}

impl Callbacks for Requests {
    fn audible_bell(&mut self, _: &mut vt100::Screen) {
        self.has_rung = true;
    }

    fn unhandled_escape(&mut self, _: &mut vt100::Screen, mark: Option<u8>, _: Option<u8>, end: u8) {
        match (mark, end) {
            (None, b'D') => self.substitute.extend(b"\n"),
            (None, b'E') => self.substitute.extend(b"\r\n"),
            _ => {}
        }
    }

    fn unhandled_csi(
        &mut self,
        screen: &mut vt100::Screen,
        mark: Option<u8>,
        _: Option<u8>,
        numbers: &[&[u16]],
        end: char,
    ) {
        let number = numbers.first().and_then(|parts| parts.first()).copied().unwrap_or(0);
        match (mark, number, end) {
            (None, 0, 's') => self.substitute.extend(b"\x1b7"),
            (None, 0, 'u') => self.substitute.extend(b"\x1b8"),
            // Back to an earlier tab stop. ncurses moves the cursor in this way where that is shortest.
            (None, count, 'Z') => {
                let stop = screen.cursor_position().1.div_ceil(TAB_COLUMNS).saturating_sub(count.max(1));
                self.substitute.extend(format!("\x1b[{}G", stop * TAB_COLUMNS + 1).bytes());
            }
            // Which terminal is this? A VT100 with advanced video.
            (None, 0, 'c') => self.answers.extend(b"\x1b[?1;2c"),
            // Does it work? Yes.
            (None, 5, 'n') => self.answers.extend(b"\x1b[0n"),
            // Where is the cursor?
            (None, 6, 'n') => {
                let (row, column) = screen.cursor_position();
                let column = (column + 1).min(screen.size().1.get());
                self.answers.extend(format!("\x1b[{};{column}R", row + 1).bytes());
            }
            _ => {}
        }
    }
}

fn parser(size: WindowSize) -> Parser<Requests> {
    let (rows, columns) = sides(size);
    Parser::new_with_callbacks(rows, columns, PIECE_BYTES.max(WINDOW_ROWS_MAX.into()), Requests::default())
}

/// Rows and columns.
fn sides(size: WindowSize) -> (NonZeroU16, NonZeroU16) {
    let side = |length| NonZeroU16::new(length).expect("a bounded size is not zero");
    let size = size.bounded();
    (side(size.rows), side(size.columns))
}

fn line(screen: &vt100::Screen, row: u16) -> Line {
    let cells = (0..screen.size().1.get()).map_while(|column| screen.cell(row, column));
    let is_blank = |cell: &Cell| matches!(cell.contents(), "" | " ") && style(cell) == Style::default();
    let end = cells.clone().enumerate().filter(|(_, cell)| !is_blank(cell)).last().map_or(0, |(last, _)| last + 1);
    let mut line = Line::new();
    let mut is_open = false;
    for cell in cells.take(end).filter(|cell| !cell.is_wide_continuation()) {
        let text = if cell.has_contents() { cell.contents() } else { " " };
        let is_narrow = !cell.is_wide() && text.chars().nth(1).is_none();
        let style = style(cell);
        match line.last_mut().filter(|last| is_open && is_narrow && last.style == style) {
            Some(last) => {
                last.text.push_str(text);
                last.columns += 1;
            }
            None => line.push(Span { text: text.to_owned(), columns: 1 + u16::from(cell.is_wide()), style }),
        }
        is_open = is_narrow;
    }
    line
}

fn style(cell: &Cell) -> Style {
    let color = |color| match color {
        vt100::Color::Default => None,
        vt100::Color::Idx(index) => Some(Color::Indexed(index)),
        vt100::Color::Rgb(red, green, blue) => Some(Color::Rgb(red, green, blue)),
    };
    Style {
        foreground: color(cell.fgcolor()),
        background: color(cell.bgcolor()),
        bold: cell.bold(),
        dim: cell.dim(),
        italic: cell.italic(),
        underline: cell.underline(),
        inverse: cell.inverse(),
    }
}

fn modes(screen: &vt100::Screen) -> Vec<InputMode> {
    let mouse = match screen.mouse_protocol_mode() {
        MouseProtocolMode::None => None,
        MouseProtocolMode::Press | MouseProtocolMode::PressRelease => Some(InputMode::MouseButtons),
        MouseProtocolMode::ButtonMotion => Some(InputMode::MouseDrag),
        MouseProtocolMode::AnyMotion => Some(InputMode::MouseMotion),
    };
    let modes = [
        screen.application_cursor().then_some(InputMode::CursorKeys),
        screen.application_keypad().then_some(InputMode::Keypad),
        screen.bracketed_paste().then_some(InputMode::BracketedPaste),
        mouse,
        (screen.mouse_protocol_encoding() == MouseProtocolEncoding::Sgr).then_some(InputMode::MouseSgr),
    ];
    modes.into_iter().flatten().collect()
}

fn bytes_of(line: &Line) -> usize {
    size_of::<(u64, Line)>() + line.iter().map(|span| size_of::<Span>() + span.text.len()).sum::<usize>()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::{Just, Strategy, any, prop, prop_assert, prop_assert_eq, prop_oneof, proptest};

    use super::*;

    const SMALL: WindowSize = WindowSize { columns: 10, rows: 3 };

    fn text(line: &Line) -> String {
        line.iter().map(|span| span.text.as_str()).collect()
    }

    fn fed(output: &str) -> Emulator {
        let mut emulator = Emulator::new(SMALL);
        emulator.feed(output.as_bytes());
        emulator
    }

    #[test]
    fn a_viewer_gets_only_what_has_changed_since_its_version() {
        let mut emulator = fed("a\r\nb");
        let first = emulator.changes(0);
        assert_eq!(first.lines.len(), 3);
        emulator.feed(b"c\x07");
        let second = emulator.changes(first.version);
        assert_eq!(second.lines.iter().map(|(row, line)| (*row, text(line))).collect::<Vec<_>>(), [(1, "bc".into())]);
        assert!(second.bell && !emulator.changes(second.version).bell && !emulator.changes(0).bell);
    }

    #[test]
    fn lines_that_scroll_off_are_kept_in_order_within_a_bound() {
        let numbers = |count: u32| (1..=count).map(|number| format!("{number}\r\n")).collect::<String>();
        let history = |count| fed(&numbers(count)).changes(0).history.iter().map(text).collect::<Vec<_>>();
        assert_eq!(history(1_002), (1..=1_000).map(|number| number.to_string()).collect::<Vec<_>>());
        let newest = history(20_002);
        assert!(newest.len() < 5_000 && newest.last().unwrap() == "20000", "{}", newest.len());
    }

    #[test]
    fn clear_erases_the_history_for_later_viewers() {
        let mut emulator = fed("password\r\n\r\n\r\n\x1b[");
        assert_eq!(emulator.changes(0).history.len(), 1);
        emulator.feed(b"3Jnext");
        assert_eq!(emulator.changes(0).history.len(), 0);
    }

    #[test]
    fn wide_and_combined_characters_have_spans_of_their_own() {
        let line = &fed("a界e\u{301}bc").changes(0).lines[0].1;
        let spans: Vec<_> = line.iter().map(|span| (span.text.as_str(), span.columns)).collect();
        assert_eq!(spans, [("a", 1), ("界", 2), ("e\u{301}", 1), ("bc", 2)]);
    }

    #[test]
    fn a_program_is_told_where_the_cursor_is() {
        assert_eq!(fed("\r\nab").feed(b"\x1b[6n"), b"\x1b[2;3R");
    }

    #[test]
    fn sequences_that_the_parser_lacks_have_their_effect() {
        let screen = fed("a\x1b[s\x1bEb\x1bDc\x1b[ud").changes(0);
        assert_eq!(screen.lines.iter().map(|(_, line)| text(line)).collect::<Vec<_>>(), ["ad", "b", " c"]);
        assert_eq!(fed("012345678\x1b[Za\x1b[2Zb").changes(0).text(), "b1234567a");
    }

    fn output() -> impl Strategy<Value = Vec<u8>> {
        let sequence = (0..12_u16, 0..12_u16, "[@A-MPSTXbdfhlmr]").prop_map(|(a, b, end)| format!("\x1b[{a};{b}{end}"));
        let text = prop_oneof![sequence, "[a界\u{301}\u{fe0f}❤\r\n\t\u{8}]{1,9}", Just("\x1b[?1049h".to_owned())];
        prop_oneof![9 => text.prop_map(String::into_bytes), 1 => prop::collection::vec(any::<u8>(), 1..9)]
    }

    proptest! {
        #[test]
        fn the_changes_add_up_to_the_screen_and_hold_no_control_character(
            steps in prop::collection::vec((output(), prop::option::weighted(0.1, (0..12_u16, 0..6_u16))), 1..60),
        ) {
            let mut emulator = Emulator::new(SMALL);
            let mut shown = std::collections::BTreeMap::new();
            let mut version = 0;
            for (bytes, size) in steps {
                emulator.feed(&bytes);
                size.into_iter().for_each(|(columns, rows)| emulator.resize(WindowSize { columns, rows }));
                let screen = emulator.changes(version);
                version = screen.version;
                shown.extend(screen.lines);
                shown.retain(|row, _| *row < screen.size.rows);
            }
            prop_assert!(!shown.values().any(|line| text(line).contains(char::is_control)));
            prop_assert_eq!(shown.into_iter().collect::<Vec<_>>(), emulator.changes(0).lines);
        }
    }
}
