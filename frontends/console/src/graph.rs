//! Draws a definition as a graph: its trigger, a card for each step, and arrows for what the steps wait for.
//!
//! The picture is SVG with HTML inside of its nodes, so cards are real links or buttons. All positions are attributes, because
//! the content security policy allows no inline style.

pub(crate) mod card;
mod layout;

use maud::{Markup, html};
use quorla_client::{Definition, When};
use quorla_definitions::links;

pub(crate) use layout::Direction;
use layout::{GraphLayout, Point, Size};

const CARD_WIDTH_MIN: f64 = 184.0;
/// What a card needs beside its name, and for each character of that.
const CARD_MARGIN: f64 = 52.0;
const CHARACTER_WIDTH: f64 = 9.5;
/// The heights of cards with two and with three lines.
const CARD_HEIGHTS: [f64; 2] = [60.0, 78.0];
const START: Size = Size { width: 160.0, height: 60.0 };
/// The side of a button on a card's edge or on an arrow.
const HANDLE: f64 = 24.0;
/// A picture shrinks to this fraction of its size before it scrolls.
const SCALE_MIN: f64 = 0.8;

/// The nodes and arrows of a definition. Node 0 is the trigger, and the steps follow in order.
pub(crate) struct Graph {
    pub(crate) nodes: Vec<Node>,
    pub(crate) arrows: Vec<Arrow>,
    card: Size,
}

#[derive(Default)]
pub(crate) struct Node {
    /// Lets the script keep the focus on this node when other nodes are added or removed.
    pub(crate) id: Option<String>,
    pub(crate) card: Markup,
    /// A button where its arrows begin.
    pub(crate) handle: Option<Markup>,
}

pub(crate) struct Arrow {
    pub(crate) from: usize,
    pub(crate) to: usize,
    /// Whether the step that it leads to runs only in some cases.
    is_conditional: bool,
    pub(crate) is_marked: bool,
    /// A button in its middle.
    pub(crate) handle: Option<Markup>,
}

impl Graph {
    /// `cards` has one card for each step. A definition without steps has one for its job.
    pub(crate) fn new(definition: &Definition, start: Markup, cards: impl IntoIterator<Item = Markup>) -> Self {
        let steps = &definition.steps;
        let arrow = |from, to, is_conditional| Arrow { from, to, is_conditional, is_marked: false, handle: None };
        let nodes: Vec<Node> = [start].into_iter().chain(cards).map(|card| Node { card, ..Node::default() }).collect();
        let mut arrows = Vec::new();
        for (position, (step, sources)) in steps.iter().zip(links(definition)).enumerate() {
            let is_conditional = step.condition.is_some() || step.when == When::Failure;
            arrows.extend(sources.is_empty().then(|| arrow(0, position + 1, is_conditional)));
            arrows.extend(sources.into_iter().map(|source| arrow(source + 1, position + 1, is_conditional)));
        }
        arrows.extend((steps.is_empty() && nodes.len() > 1).then(|| arrow(0, 1, false)));
        let has_terms = steps.iter().any(|step| !card::terms(step).is_empty());
        // R228: cards are as wide as the longest name.
        let longest = steps.iter().map(|step| step.name.len()).max().unwrap_or(definition.name.len());
        let width = (CARD_MARGIN + CHARACTER_WIDTH * longest as f64).ceil().max(CARD_WIDTH_MIN);
        Self { nodes, arrows, card: Size { width, height: CARD_HEIGHTS[usize::from(has_terms)] } }
    }

    /// The picture for a page: from left to right, and on phones from top to bottom.
    pub(crate) async fn figure(self) -> Markup {
        let draw = move || {
            html! {
                div.graph.across tabindex="0" role="group" aria-label="Graph of the steps" { (self.draw(Direction::Across)) }
                div.graph.down tabindex="0" role="group" aria-label="Graph of the steps" { (self.draw(Direction::Down)) }
            }
        };
        crate::site::compute(draw).await
    }

    /// This takes the CPU for a bounded time.
    pub(crate) fn draw(&self, direction: Direction) -> Markup {
        let sizes: Vec<Size> = (0..self.nodes.len()).map(|node| if node == 0 { START } else { self.card }).collect();
        let ends: Vec<(usize, usize)> = self.arrows.iter().map(|arrow| (arrow.from, arrow.to)).collect();
        let Some(GraphLayout { size, nodes, routes }) = layout::place(&sizes, &ends, direction) else {
            return html! {
                p.crowded { "There are too many arrows to draw. These are the steps, in their order." }
                div.cards { @for node in &self.nodes { div id=[&node.id] { (node.card) } } }
            };
        };
        html! {
            div.sheet {
                svg.picture width=(size.width) height=(size.height) viewBox={ "0 0 " (size.width) " " (size.height) } {
                    g { @for (arrow, route) in self.arrows.iter().zip(&routes) { (arrow.draw(route, direction)) } }
                    @for ((node, place), size) in self.nodes.iter().zip(&nodes).zip(&sizes) {
                        g.node id=[&node.id] {
                            (boxed(place.center, *size, &node.card))
                            @if let Some(button) = &node.handle { (handle(place.exit, button)) }
                        }
                    }
                }
                // Its width is the smallest one of the picture.
                svg.least width=((size.width * SCALE_MIN).round()) height="0" aria-hidden="true" {}
            }
        }
    }
}

impl Arrow {
    fn draw(&self, route: &[Point], direction: Direction) -> Markup {
        let (Some(first), Some(last)) = (route.first(), route.last()) else { return html! {} };
        let mut line = format!("M{} {}", first.x, first.y);
        for (from, to) in route.iter().zip(&route[1..]) {
            let middle = from.towards(*to);
            line += &match direction {
                Direction::Across => format!("C{0} {1} {0} {2} {3} {2}", middle.x, from.y, to.y, to.x),
                Direction::Down => format!("C{1} {0} {2} {0} {2} {3}", middle.y, from.x, to.x, to.y),
            };
        }
        let head = match direction {
            Direction::Across => "m0-4l6 4l-6 4z",
            Direction::Down => "m-4 0l4 6l4-6z",
        };
        let middle = route[(route.len() - 1) / 2].towards(route[route.len() / 2]);
        html! {
            g.arrow.conditional[self.is_conditional].marked[self.is_marked] {
                path.line d=(line) {}
                path.head d={ "M" (last.x) " " (last.y) (head) } {}
                @if let Some(button) = &self.handle { path.reach d=(line) {} (handle(middle, button)) }
            }
        }
    }
}

fn handle(center: Point, button: &Markup) -> Markup {
    boxed(center, Size { width: HANDLE, height: HANDLE }, button)
}

fn boxed(center: Point, Size { width, height }: Size, content: &Markup) -> Markup {
    html! {
        foreignObject x=(center.x - width / 2.0) y=(center.y - height / 2.0) width=(width) height=(height) { (content) }
    }
}
