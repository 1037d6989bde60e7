/** Which branches of the manager and its features the stories have reached, from the counts that V8 has written. */
import { readdirSync, readFileSync } from 'node:fs'
import type { Profiler } from 'node:inspector'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import ts from 'typescript'

const ROOT = fileURLToPath(new URL('../../../../', import.meta.url))
/** The row of the table for a file that runs in the manager. */
const GROUP = /^manager(\/[\w-]+(?=\/))?|^src\/features\/[\w-]+(?=\/manager\b)/
const SHORT_CIRCUITS = [
  ts.SyntaxKind.AmpersandAmpersandToken,
  ts.SyntaxKind.BarBarToken,
  ts.SyntaxKind.QuestionQuestionToken,
]

/** A table by folder. Files that no story has loaded count as not reached. */
export function describeCoverage(folder: string): string {
  const scripts = readdirSync(folder).flatMap(
    name => (JSON.parse(readFileSync(join(folder, name), 'utf8')) as { result: Profiler.ScriptCoverage[] }).result,
  )
  const sums = new Map<string, readonly [reached: number, all: number]>()
  const sources = ['manager', 'src/features'].flatMap(top =>
    readdirSync(join(ROOT, top), { recursive: true, encoding: 'utf8' }).map(name => `${top}/${name}`),
  )
  for (const source of sources) {
    const group = GROUP.exec(source)?.[0]
    if (group === undefined || !source.endsWith('.ts') || /\.test\.ts$|\/raft-ts\//.test(source)) continue
    const path = join(ROOT, 'dist', source.replace(/\.ts$/, '.js'))
    const runs = scripts
      .filter(({ url }) => url.endsWith(path))
      .map(({ functions }) => functions.flatMap(each => each.ranges))
    const branches = branchesOf(readFileSync(path, 'utf8'))
    const reached = branches.filter(offset => runs.some(ranges => countAt(ranges, offset) > 0))
    for (const name of [group, 'total']) {
      const [before, all] = sums.get(name) ?? [0, 0]
      sums.set(name, [before + reached.length, all + branches.length])
    }
  }
  return [...sums]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, [reached, all]]) => `${name.padEnd(30)}${((100 * reached) / all).toFixed(1).padStart(6)} % of ${all}`)
    .join('\n')
}

/** Where each branch begins: bodies of functions and loops, arms of conditions, cases, catches, right operands. */
function branchesOf(text: string): readonly number[] {
  const file = ts.createSourceFile('module.js', text, ts.ScriptTarget.Latest)
  const offsets: number[] = []
  const visit = (node: ts.Node): void => {
    for (const arm of armsOf(node)) if (arm !== undefined) offsets.push(arm.getStart(file))
    ts.forEachChild(node, visit)
  }
  // The compiler's helpers for `using` stand at the top of a file.
  for (const statement of file.statements) if (!statement.getText(file).startsWith('var __')) visit(statement)
  return offsets
}

function armsOf(node: ts.Node): readonly (ts.Node | undefined)[] {
  if (ts.isIfStatement(node)) return [node.thenStatement, node.elseStatement]
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse]
  if (ts.isBinaryExpression(node)) return SHORT_CIRCUITS.includes(node.operatorToken.kind) ? [node.right] : []
  if (ts.isCaseClause(node) || ts.isDefaultClause(node)) return [node.statements[0]]
  if (ts.isCatchClause(node)) return [node.block]
  if (ts.isIterationStatement(node, false)) return [node.statement]
  return ts.isFunctionLike(node) ? [(node as ts.FunctionLikeDeclaration).body] : []
}

/** Ranges are nested, and the innermost one counts. */
function countAt(ranges: readonly Profiler.CoverageRange[], offset: number): number {
  const around = ranges.filter(({ startOffset, endOffset }) => startOffset <= offset && offset < endOffset)
  return around.sort((a, b) => a.endOffset - a.startOffset - (b.endOffset - b.startOffset))[0]?.count ?? 0
}
