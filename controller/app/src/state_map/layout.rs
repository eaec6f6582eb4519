//! Places the boxes and arrows of a map.
//!
//! Most states lead to several others, and a layered layout for all of these arrows is many screens wide. So top states
//! are placed by the shortest way to each, and their other arrows go straight from box to box. The states within one are
//! mostly a sequence: they stand in one column, in the order of the pack, each with its conditions beside it.

use std::collections::VecDeque;

use layout::{
    core::{
        base::Orientation,
        format::{ClipHandle, RenderBackend},
        geometry::{Point, Position},
        style::StyleAttr,
    },
    std_shapes::shapes::{Arrow, Element, ShapeKind},
    topo::layout::VisualGraph,
};

use super::{Edge, SHORT_LABEL, StateMap};

/// Average widths of a character in a box and on an arrow, in the fonts of `map.css`.
const BOX_LETTER: f64 = 7.6;
const LABEL_LETTER: usize = 7;
/// Room for the count beside a state's name, and the least width of a box, which has a line for troubles.
const COUNT_WIDTH: f64 = 64.0;
const MIN_WIDTH: f64 = 180.0;
const BOX_HEIGHT: f64 = 38.0;
const MARGIN: f64 = 8.0;
/// Characters of a condition beside a column.
const LONG_LABEL: usize = 60;

/// A map whose boxes and arrows have places.
#[derive(Debug, Clone)]
pub struct MapLayout {
    pub(super) map: StateMap,
    /// The top left and bottom right corner of each node.
    pub(super) boxes: Vec<(Point, Point)>,
    /// One for each edge.
    pub(super) curves: Vec<Curve>,
    pub(super) labels: Vec<Label>,
}

/// The line of an arrow.
#[derive(Debug, Clone)]
pub(super) struct Curve {
    /// Its start and a control point, then a control point and an end for each of its parts.
    points: Vec<Point>,
    /// The head is at its start.
    pub(super) is_reversed: bool,
    /// It would distract from the main ways, or passes behind boxes.
    pub(super) is_faint: bool,
}

/// The condition of an arrow.
#[derive(Debug, Clone)]
pub(super) struct Label {
    /// The middle of its left side.
    pub(super) at: Point,
    pub(super) text: String,
    pub(super) is_failure: bool,
}

impl MapLayout {
    /// Places a map. One of top states has conditions on its main arrows only if `labelled`, which doubles its width.
    #[must_use]
    pub fn new(map: StateMap, labelled: bool) -> Self {
        let longest = map.nodes.iter().map(|node| node.label.chars().count()).max().unwrap_or_default();
        let size = Point::new((longest as f64 * BOX_LETTER + COUNT_WIDTH).max(MIN_WIDTH), BOX_HEIGHT);
        if map.of_tops && !map.is_empty() { Self::forest(map, size, labelled) } else { Self::column(map, size) }
    }

    fn forest(map: StateMap, size: Point, labelled: bool) -> Self {
        let (mut graph, ways) = (VisualGraph::new(Orientation::LeftToRight), shortest_ways(&map));
        // The library would check the whole graph after each step.
        graph.dag.set_validate(false);
        let mut element = Element::create(ShapeKind::new_box(""), StyleAttr::simple(), Orientation::LeftToRight, size);
        element.pos = Position::new(Point::zero(), size, Point::zero(), Point::new(50.0, 8.0));
        let handles: Vec<_> = map.nodes.iter().map(|_| graph.add_node(element.clone())).collect();
        for edge in ways.iter().map(|edge| &map.edges[*edge]) {
            let mut arrow = Arrow::simple(&if labelled { edge.label(SHORT_LABEL) } else { String::new() });
            // The library takes the size of a font for the width of its characters.
            arrow.look.font_size = LABEL_LETTER;
            graph.add_edge(arrow, handles[edge.from], handles[edge.to]);
        }
        let mut drawn = Drawn::default();
        graph.do_it(false, false, false, &mut drawn);
        let boxes: Vec<_> = handles.iter().map(|node| graph.pos(*node).bbox(false)).collect();
        let mut curves: Vec<_> = map.edges.iter().map(|edge| direct(boxes[edge.from], boxes[edge.to])).collect();
        for (edge, routed) in ways.into_iter().zip(drawn.curves) {
            // Between neighbouring columns, the direct line is the calmer one.
            curves[edge] = if labelled { routed } else { Curve { is_faint: false, ..curves[edge].clone() } };
        }
        Self { map, boxes, curves, labels: drawn.labels }
    }

    fn column(map: StateMap, size: Point) -> Self {
        const LINE: f64 = 16.0;
        const GAP: f64 = 20.0;
        let (mut boxes, mut labels, mut top) = (Vec::new(), Vec::new(), 0.0);
        for node in 0..map.nodes.len() {
            boxes.push((Point::new(0.0, top), Point::new(size.x, top + size.y)));
            let mut line = top;
            for edge in map.edges.iter().filter(|edge| edge.from == node) {
                let (target, condition) = (&map.nodes[edge.to].label, edge.label(LONG_LABEL));
                let target = target.rsplit('/').next().unwrap_or(target);
                let text =
                    if condition.is_empty() { format!("→ {target}") } else { format!("→ {target}: {condition}") };
                labels.push(Label { at: Point::new(size.x + 12.0, line + 11.0), text, is_failure: edge.is_failure });
                line += LINE;
            }
            top = f64::max(line, top + size.y) + GAP;
        }
        let curve = |edge: &Edge| {
            let (from, to, rows) = (boxes[edge.from].0, boxes[edge.to].0, edge.from.abs_diff(edge.to));
            let points = if edge.to == edge.from + 1 {
                let (start, end) = (from.add(Point::new(size.x / 2.0, size.y)), to.add(Point::new(size.x / 2.0, 0.0)));
                vec![start, start.add(Point::new(0.0, 1.0)), end.sub(Point::new(0.0, 1.0)), end]
            } else {
                // Longer arcs go around shorter ones.
                let bend = Point::new(30.0 * (rows as f64).sqrt(), 0.0);
                let (start, end) = (from.add(Point::new(0.0, 26.0)), to.add(Point::new(0.0, 12.0)));
                vec![start, start.sub(bend), end.sub(bend), end]
            };
            Curve { points, is_reversed: false, is_faint: rows > 6 }
        };
        let curves = map.edges.iter().map(curve).collect();
        Self { map, boxes, curves, labels }
    }

    /// The top left and bottom right corner of all.
    pub(super) fn corners(&self) -> (Point, Point) {
        let of_labels = self.labels.iter().map(|label| label.at.add(Point::new(label_width(&label.text), MARGIN)));
        let of_curves = self.curves.iter().flat_map(|curve| curve.points.iter().copied());
        let points = self.boxes.iter().flat_map(|(from, to)| [*from, *to]).chain(of_curves).chain(of_labels);
        let widen = |(least, most): (Point, Point), (point, _): (Point, Point)| {
            (
                Point::new(least.x.min(point.x), least.y.min(point.y)),
                Point::new(most.x.max(point.x), most.y.max(point.y)),
            )
        };
        let (least, most) = points.map(|point| (point, point)).reduce(widen).unwrap_or((Point::zero(), Point::zero()));
        (least.sub(Point::splat(MARGIN)), most.add(Point::splat(MARGIN)))
    }
}

impl Curve {
    /// As the attribute `d` of an SVG path.
    pub(super) fn path(&self) -> String {
        let part = |(place, point): (usize, &Point)| {
            let command = match place {
                0 => "M",
                1 => "C",
                _ if place > 3 && place.is_multiple_of(2) => "S",
                _ => " ",
            };
            format!("{command}{:.0} {:.0}", point.x, point.y)
        };
        self.points.iter().enumerate().map(part).collect()
    }
}

/// The edges of a forest that reaches each node by the fewest steps.
fn shortest_ways(map: &StateMap) -> Vec<usize> {
    let (nodes, mut ways) = (0..map.nodes.len(), Vec::new());
    let mut reached = vec![false; nodes.len()];
    for round in 0.. {
        let mut next: VecDeque<_> = match round {
            // Failures are left out in the first round, so that they stand beside the main ways.
            0 => map.initial.into_iter().collect(),
            1 => {
                nodes.clone().filter(|node| !reached[*node] && map.edges.iter().all(|edge| edge.to != *node)).collect()
            }
            2 => nodes.clone().filter(|node| reached[*node]).collect(),
            _ if reached.contains(&false) => nodes.clone().filter(|node| !reached[*node]).take(1).collect(),
            _ => break,
        };
        next.iter().for_each(|root| reached[*root] = true);
        while let Some(from) = next.pop_front() {
            for (place, edge) in map.edges.iter().enumerate().filter(|(_, edge)| edge.from == from) {
                if (round > 0 || !edge.is_failure) && !std::mem::replace(&mut reached[edge.to], true) {
                    ways.push(place);
                    next.push_back(edge.to);
                }
            }
        }
    }
    ways
}

/// A curve between the facing sides of two boxes, or between their right sides if one is above the other.
fn direct(from: (Point, Point), to: (Point, Point)) -> Curve {
    const BEND: f64 = 30.0;
    let side = |(top_left, bottom_right): (Point, Point), is_right: bool| {
        let (x, bend) = if is_right { (bottom_right.x, BEND) } else { (top_left.x, -BEND) };
        let y = f64::midpoint(top_left.y, bottom_right.y);
        (Point::new(x, y), Point::new(x + bend, y))
    };
    let (start, end) = (side(from, to.1.x > from.0.x), side(to, to.0.x < from.1.x));
    Curve { points: vec![start.0, start.1, end.1, end.0], is_reversed: false, is_faint: true }
}

fn label_width(text: &str) -> f64 {
    (text.chars().count() * LABEL_LETTER) as f64
}

/// Takes the arrows and their labels from the library, whose own SVG has no classes and no links.
#[derive(Default)]
struct Drawn {
    curves: Vec<Curve>,
    labels: Vec<Label>,
}

impl RenderBackend for Drawn {
    fn draw_text(&mut self, middle: Point, text: &str, _: &StyleAttr) {
        if !text.is_empty() {
            let at = middle.sub(Point::new(label_width(text) / 2.0, 0.0));
            self.labels.push(Label { at, text: text.to_owned(), is_failure: false });
        }
    }

    fn draw_arrow(
        &mut self,
        path: &[(Point, Point)],
        _: bool,
        heads: (bool, bool),
        _: &StyleAttr,
        _: Option<String>,
        _: &str,
    ) {
        let points = path.iter().flat_map(|(first, second)| [*first, *second]).collect();
        self.curves.push(Curve { points, is_reversed: heads.0, is_faint: false });
    }

    fn draw_rect(&mut self, _: Point, _: Point, _: &StyleAttr, _: Option<String>, _: Option<ClipHandle>) {}

    fn draw_line(&mut self, _: Point, _: Point, _: &StyleAttr, _: Option<String>) {}

    fn draw_circle(&mut self, _: Point, _: Point, _: &StyleAttr, _: Option<String>) {}

    fn create_clip(&mut self, _: Point, _: Point, _: usize) -> ClipHandle {
        0
    }
}
