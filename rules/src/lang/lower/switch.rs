//! Lowers `switch`.

use rhai::{Dynamic, Expr as Ast, Position, RangeCase, SwitchCasesCollection};

use super::literals::CaseLiteral;
use crate::{
    ir::{
        expr::Expr,
        operators::{Kind, Op},
    },
    lang::lower::{Lowerer, Scope, lowered::Lowered},
};

impl Lowerer<'_> {
    /// The first matching case, else the default.
    pub(super) fn switch(
        &mut self,
        value: &Ast,
        cases: &SwitchCasesCollection,
        scope: &Scope,
        position: Position,
        tail: bool,
    ) -> Lowered {
        let at = value.start_position();
        let value = self.expr(value, scope);
        let body = |this: &mut Self, case: usize| match cases.expressions.get(case).map(|case| &case.rhs) {
            Some(Ast::Stmt(block)) => this.statements(block.statements(), scope, position, tail),
            Some(expr) => this.expr(expr, scope),
            None => Lowered::Error,
        };
        let mut answer = match cases.def_case {
            Some(default) => body(self, default),
            None => self.error("type", position, "this `switch` has no default case", "end with `_ => …`"),
        };
        // Literals match before ranges, each in order. The nested conditionals are built from the inside out, i.e. in
        // reverse order.
        let mut tried: Vec<(usize, Lowered)> = Vec::new();
        for range in cases.ranges.iter().rev() {
            tried.push((range.index(), self.in_range(range, &value, at)));
        }
        let mut literals: Vec<(usize, Dynamic)> = Vec::new();
        for (hash, case) in cases.cases.iter() {
            match self.known.functions.cases.0.get(hash) {
                Some(CaseLiteral::Value(value)) => {
                    literals.extend(case.blocks.iter().map(|block| (*block, value.clone())));
                }
                Some(CaseLiteral::Range) => {}
                None => {
                    let hint = "write a text, a number, `true`, `false` or a range of numbers";
                    return self.unsupported(position, "a case of this `switch` is not supported in a guard", hint);
                }
            }
        }
        literals.sort_by_key(|(case, _)| std::cmp::Reverse(*case));
        for (case, literal) in literals {
            let literal = self.constant(literal, at);
            if !self.charge(value.size()) {
                return Lowered::Error;
            }
            tried.push((case, self.equal((value.clone(), at), (literal, at), position)));
        }
        for (case, fits) in tried {
            let fits = self.value(fits, Kind::Bool, at);
            let condition = match cases.expressions.get(case).map(|case| &case.lhs) {
                None | Some(Ast::BoolConstant(true, _)) => fits,
                Some(condition) => Expr::apply(Op::And, [fits, self.condition(condition, scope)]),
            };
            let then = body(self, case);
            answer = self.conditional(condition, then, answer, position);
        }
        self.sequence(vec![value], answer)
    }

    fn in_range(&mut self, range: &RangeCase, value: &Lowered, position: Position) -> Lowered {
        if !self.charge(2 * value.size()) {
            return Lowered::Error;
        }
        let (least, most, end) = match range {
            RangeCase::ExclusiveInt(range, _) => (range.start, range.end, Op::Less),
            RangeCase::InclusiveInt(range, _) => (*range.start(), *range.end(), Op::LessEqual),
        };
        let value = self.value(value.clone(), Kind::Int, position);
        let from = self.operation(Op::GreaterEqual, vec![value.clone(), Expr::Int(least)]);
        let to = self.operation(end, vec![value, Expr::Int(most)]);
        Lowered::bool(Expr::apply(Op::And, [from, to]))
    }
}
