/**
 * House rules that no compiler checks: layering, import cycles, ambient effects, module state.
 * main.ts runs them on the source tree.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'
import ts from 'typescript'
import { DAEMON_CONTRACT, FEATURE_USERS, HOMES, IMPLEMENTATIONS, LAYERS, SIDES, SYSTEM_USERS } from './layers.ts'

const AMBIENT_PARTS = [
  /Date\.now|performance\.now|AbortSignal\.timeout|setTimeout|setInterval|setImmediate/,
  /Math\.random|crypto\.(randomUUID|randomBytes|getRandomValues)/,
  /process\.(env|exit|on|hrtime)|console\.\w+/,
]
const AMBIENT = new RegExp(`^(${AMBIENT_PARTS.map(({ source }) => source).join('|')})$`)
const AMBIENT_ALLOWED =
  /^(src\/platform|src\/node|src\/daemon|src\/cli|src\/dashboard\/page|agent\/kernel\/linux|test)\//
/** These stand in for the runtime's own HTTP client, whose proxy and authorities are settings of the process. */
const OUTGOING_HTTP = /^src\/system\/(outgoing-http|proxy-rules|system-roots)\.ts$/
const FOLDERS = ['src', 'manager', 'agent', 'test', 'deploy', 'proto']
const FEATURES = 'src/features/'
const DAEMON = 'src/daemon/'
/** Matches the names of a feature and of its side. */
const FEATURE_FILE = /^src\/features\/([\w-]+)\/(\w+)/
const CODE = /\.(tsx?|mjs|sh|c|h)$/
const DOCUMENT = /\.md$/
/** Ways to turn text into markup or code: users' text must stay text. */
const MARKUP =
  /^(innerHTML|outerHTML|insertAdjacentHTML|dangerouslySetInnerHTML|srcdoc|DOMParser|createContextualFragment)$/
const CONSTANT_NEW = /^(Set|Map|RegExp|TextEncoder|TextDecoder|URL)$/

export interface Fault {
  readonly path: string
  readonly line: number
  readonly text: string
}

export interface Source {
  /** From the repository's root. */
  readonly path: string
  readonly text: string
}

export function tidy(sources: readonly Source[]): Fault[] {
  const faults: Fault[] = []
  const graph = new Map<string, string[]>()
  for (const source of sources.filter(({ path }) => /\.tsx?$/.test(path))) {
    const tree = ts.createSourceFile(source.path, source.text, ts.ScriptTarget.Latest, true)
    const report = (node: ts.Node, text: string): void => {
      faults.push({ path: source.path, line: tree.getLineAndCharacterOfPosition(node.getStart()).line + 1, text })
    }
    const isTest = source.path.startsWith('test/') || source.path.endsWith('.test.ts')
    graph.set(source.path, checkImports(tree, source.path, isTest, report))
    if (!isTest) {
      checkModuleState(tree, report)
      checkBodies(tree, source.path, report)
    }
  }
  return [...faults, ...findCycles(graph)]
}

type Report = (node: ts.Node, text: string) => void

function checkImports(tree: ts.SourceFile, path: string, isTest: boolean, report: Report): string[] {
  const targets: string[] = []
  for (const statement of tree.statements) {
    if (ts.isExportAssignment(statement)) report(statement, 'default export: name it')
    if (!ts.isImportDeclaration(statement) && !ts.isExportDeclaration(statement)) continue
    const specifier = statement.moduleSpecifier
    if (specifier === undefined || !ts.isStringLiteral(specifier)) continue
    if (!specifier.text.startsWith('.')) {
      if (!isTest && ![path, inCore(path)].some(each => isHome(specifier.text, each)))
        report(statement, `${specifier.text} has no home in ${dirname(path)}`)
      continue
    }
    const target = normalize(join(dirname(path), specifier.text))
    const typeOnly = ts.isImportDeclaration(statement) && statement.importClause?.isTypeOnly === true
    if (!typeOnly) targets.push(target)
    if (!isTest && !isAllowed(path, target))
      report(statement, `${folderOf(path) || dirname(path)} may not import ${target}`)
  }
  return targets
}

function isHome(specifier: string, path: string): boolean {
  return HOMES.some(
    ([pattern, folders]) =>
      pattern.test(specifier) && folders.some(folder => folder === '' || path.startsWith(`${folder}/`)),
  )
}

function folderOf(path: string): string {
  let best = ''
  for (const [folder] of LAYERS) if (path.startsWith(`${folder}/`) && folder.length > best.length) best = folder
  const [below, ...rest] = path.slice(best.length + 1).split('/')
  return rest.length > 0 && LAYERS.some(([folder]) => folder === `${best}/*`) ? `${best}/${below}` : best
}

/** A path in the core with the same rights as this file of a feature. Other paths are returned unchanged. */
function inCore(path: string): string {
  const side = path === `${FEATURES}node.ts` ? 'node' : FEATURE_FILE.exec(path)?.[2]
  const folder = SIDES[side ?? '']
  return folder === undefined ? path : `${folder}/feature.ts`
}

function isAllowed(from: string, to: string): boolean {
  if (
    from.startsWith(FEATURES) &&
    to.startsWith(DAEMON) &&
    !DAEMON_CONTRACT.some(path => path.test(to.slice(DAEMON.length)))
  )
    return false
  if (`${dirname(from)}/` === FEATURES) return true
  if (!to.startsWith(FEATURES)) return mayImport(inCore(from), to)
  if (!from.startsWith(FEATURES))
    return FEATURE_USERS.some(([core, feature]) => core.test(from) && feature.test(to.slice(FEATURES.length)))
  const [, feature, side] = FEATURE_FILE.exec(to) ?? []
  return side === 'model' || (feature === FEATURE_FILE.exec(from)?.[1] && mayImport(inCore(from), inCore(to)))
}

function mayImport(from: string, to: string): boolean {
  const users = SYSTEM_USERS[to]
  if (users !== undefined) return users.some(folder => from.startsWith(`${folder}/`))
  const fromFolder = folderOf(from)
  const toFolder = folderOf(to)
  for (const [folder, callers] of IMPLEMENTATIONS) {
    if (toFolder === folder && fromFolder !== folder && !callers.includes(fromFolder)) return false
  }
  if (fromFolder === toFolder) return true
  const rowOf = (name: string): readonly string[] | undefined => LAYERS.find(([folder]) => folder === name)?.[1]
  const allowed = rowOf(fromFolder) ?? rowOf(`${dirname(fromFolder)}/*`) ?? []
  return allowed.some(folder => to.startsWith(`${folder}/`) || to === folder)
}

function checkModuleState(tree: ts.SourceFile, report: Report): void {
  for (const statement of tree.statements) {
    if (!ts.isVariableStatement(statement)) continue
    if ((statement.declarationList.flags & ts.NodeFlags.Const) === 0)
      report(statement, 'module-level let/var: make it a field')
    for (const { initializer } of statement.declarationList.declarations) {
      if (initializer === undefined || !ts.isNewExpression(initializer)) continue
      const name = initializer.expression.getText()
      if (!CONSTANT_NEW.test(name))
        report(initializer, `module-level new ${name}: construct it in src/daemon and pass it in`)
    }
  }
}

function checkBodies(tree: ts.SourceFile, path: string, report: Report): void {
  const visit = (node: ts.Node): void => {
    if (!AMBIENT_ALLOWED.test(inCore(path)) && !OUTGOING_HTTP.test(path)) {
      if (ts.isPropertyAccessExpression(node) && AMBIENT.test(node.getText()))
        report(node, `${node.getText()}: take it as an injected interface`)
      if (ts.isCallExpression(node) && ts.isIdentifier(node.expression) && AMBIENT.test(node.expression.text))
        report(node, `${node.expression.text}: take a Clock`)
      if (ts.isNewExpression(node) && node.expression.getText() === 'Date' && (node.arguments?.length ?? 0) === 0)
        report(node, 'new Date(): take a Clock')
    }
    if (ts.isStringLiteral(node) && node.text.startsWith('.') && isDynamicImport(node.parent)) {
      const target = normalize(join(dirname(path), node.text))
      if (!isAllowed(path, target)) report(node, `${folderOf(path) || dirname(path)} may not import ${target}`)
    }
    if (ts.isIdentifier(node) && MARKUP.test(node.text)) report(node, `${node.text}: make text nodes`)
    ts.forEachChild(node, visit)
  }
  visit(tree)
}

function isDynamicImport(node: ts.Node): boolean {
  return ts.isCallExpression(node) && node.expression.kind === ts.SyntaxKind.ImportKeyword
}

function findCycles(graph: ReadonlyMap<string, readonly string[]>): Fault[] {
  const faults: Fault[] = []
  const done = new Set<string>()
  const walk = (path: string, trail: readonly string[]): void => {
    const at = trail.indexOf(path)
    if (at >= 0) faults.push({ path, line: 1, text: `import cycle: ${[...trail.slice(at), path].join(' -> ')}` })
    if (at >= 0 || done.has(path)) return
    for (const next of graph.get(path) ?? []) walk(next, [...trail, path])
    done.add(path)
  }
  for (const path of graph.keys()) walk(path, [])
  return faults
}

/** Every file of code that people write or generate; the build's output is not among it. */
export function readSources(root: string): Source[] {
  return list(root, FOLDERS, CODE).map(path => ({ path, text: readFileSync(join(root, path), 'utf8') }))
}

/** Paths of the repository's documents. */
export function listDocuments(root: string): string[] {
  return [...readdirSync(root).filter(name => DOCUMENT.test(name)), ...list(root, ['docs', ...FOLDERS], DOCUMENT)]
}

function list(root: string, folders: readonly string[], pattern: RegExp): string[] {
  return folders.flatMap(folder =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter(name => pattern.test(name) && !/(^|\/)(dist|node_modules)\//.test(name))
      .map(name => join(folder, name)),
  )
}
