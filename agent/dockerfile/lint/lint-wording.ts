import type { ParsedStage } from '../dockerfile-stages.ts'
import type { DockerfileNode } from '../parse-dockerfile.ts'
import type { ReadNode } from '../read-instruction.ts'
import { plainWords } from '../split-instruction.ts'
import { commandOf, type Report } from './finding.ts'

/** Rules that need only the instruction itself. */
export function lintNode({ node, instruction }: ReadNode, report: Report): void {
  if (instruction.kind === 'maintainer')
    report('MaintainerDeprecated', node, 'Maintainer instruction is deprecated in favor of using label')
  if (instruction.kind === 'from') {
    const [, as = '', name = ''] = plainWords(node.rest)
    const command = commandOf(node)
    if (name !== name.toLowerCase()) report('StageNameCasing', node, `Stage name '${name}' should be lowercase`)
    if ((command === command.toLowerCase() && as !== as.toLowerCase()) || (isUpper(command) && !isUpper(as)))
      report('FromAsCasing', node, `'${as}' and '${command}' keywords' casing do not match`)
    if (instruction.name !== undefined) lintDescription('FROM', [instruction.name], node, report)
  }
  if (instruction.kind === 'arg')
    lintDescription(
      'ARG',
      instruction.args.map(([name]) => name),
      node,
      report,
    )
}

function lintDescription(keyword: string, names: readonly string[], node: DockerfileNode, report: Report): void {
  const comment = node.comments.at(-1)
  if (comment === undefined || names.includes(comment.split(' ', 1)[0] ?? '')) return
  const name = names.length > 1 ? '<arg_key>' : names[0]
  report(
    'InvalidDefinitionDescription',
    node,
    `Comment for ${keyword} should follow the format: \`# ${name ?? ''} <description>\``,
  )
}

export function lintStageNames(stages: readonly ParsedStage[], report: Report): void {
  const seen = new Set<string>()
  for (const { from } of stages) {
    const { name } = from.instruction
    if (name === undefined) continue
    if (name === 'context' || name === 'scratch')
      report('ReservedStageName', from.node, `Stage name should not use the same name as reserved stage "${name}"`)
    if (seen.has(name))
      report('DuplicateStageName', from.node, `Duplicate stage name "${name}", stage names should be unique`)
    seen.add(name)
  }
}

export function lintCasing(stages: readonly ParsedStage[], report: Report): void {
  const nodes = stages.flatMap(({ from, instructions }) => [from.node, ...instructions.map(({ node }) => node)])
  const commands = nodes.map(commandOf)
  const lower = commands.filter(command => command === command.toLowerCase()).length
  const isLower = lower > commands.filter(isUpper).length
  for (const node of nodes) {
    const command = commandOf(node)
    if (command !== (isLower ? command.toLowerCase() : command.toUpperCase()))
      report(
        'ConsistentInstructionCasing',
        node,
        `Command '${command}' should match the case of the command majority (${isLower ? 'lowercase' : 'uppercase'})`,
      )
  }
}

function isUpper(text: string): boolean {
  return text === text.toUpperCase()
}
