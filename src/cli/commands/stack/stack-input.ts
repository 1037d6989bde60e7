import type { StackPlan, StackRequest } from '../../../api/engine/stack-json.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { text, toggle, type FlagValues } from '../../command/flag.ts'
import { convertStack, type ConvertedStack } from '../../../compose/convert/convert-stack.ts'
import type { ResolveImage } from '../../../compose/convert/pin-images.ts'
import { convertBuilds, type StackBuild } from '../../stack/convert-builds.ts'
import { countChanges, formatChanges } from '../../stack/show-changes.ts'
import { isShoalServer, requireStackApi } from '../../stack/stack-services.ts'
import { loadForCommand, PAUSE_FLAG, STACK_FILE_FLAGS, withPauseAfter } from '../../stack/load-for-command.ts'
import { writeStack } from '../../../compose/load/write-stack.ts'
import type { StackModel } from '../../../compose/model.ts'
import { pinRequest } from '../../stack/pin-request.ts'

/** Exit status when there are changes; 0 is for none, 1 for an error. */
const EXIT_CHANGES = 2
export const PLAN_FORMAT_HELP = 'Output format: text or json'
export const FILE_FLAGS = {
  ...STACK_FILE_FLAGS,
  ...PAUSE_FLAG,
  'resolve-image': text(
    'When to resolve image tags to digests at the registry: always, changed or never ' +
      "(default: the stack file's setting, else always, or changed with automatic image updates)",
  ),
}
export const DETACH_FLAG = {
  detach: toggle('Exit immediately instead of waiting for the services (default: wait only on a terminal)', {
    short: 'd',
  }),
}

/**
 * Loads the stack files that the flags name, and converts them to a deployment request.
 * @param prepare changes the loaded model
 * @throws ShoalError `bad-flag` without a file, `bad-stack-file`
 */
export async function readStack(
  context: CliContext,
  name: string,
  flags: FlagValues<typeof FILE_FLAGS>,
  prepare?: (model: StackModel) => Promise<StackModel>,
): Promise<
  ConvertedStack & { readonly isShoal: boolean; readonly builds: readonly StackBuild[]; readonly model: StackModel }
> {
  const stack = checkedName(name)
  const loaded = await loadForCommand(context, flags)
  const isShoal = await isShoalServer(context)
  if (!isShoal && flags['pause-after'] !== undefined) await requireStackApi(context)
  const model = (await prepare?.(loaded)) ?? loaded
  const scope = { stack, model, isShoal }
  const converted = convertStack(scope)
  for (const warning of converted.warnings) printError(context, warning)
  return {
    ...converted,
    isShoal,
    model,
    builds: isShoal ? convertBuilds(scope) : [],
    request: { ...withPauseAfter(converted.request, flags['pause-after']), File: writeStack(model) },
  }
}

export async function readRequest(
  context: CliContext,
  stack: string,
  flags: FlagValues<typeof FILE_FLAGS>,
): Promise<StackRequest> {
  const converted = await readStack(context, stack, flags)
  const resolveImage = resolveImageOf(flags['resolve-image'])
  return pinRequest(context, stack, converted, { resolveImage, withRegistryAuth: false })
}

/** @throws ShoalError `bad-flag` */
export function resolveImageOf(word: string | undefined): ResolveImage | undefined {
  if (word === undefined || word === 'always' || word === 'changed' || word === 'never') return word
  throw new ShoalError('invalid-argument', 'bad-flag', `--resolve-image ${word}: always, changed or never`)
}

/** @throws ShoalError `bad-flag` */
export function checkedName(stack: string): string {
  if (/^[a-zA-Z0-9][a-zA-Z0-9_-]*$/.test(stack)) return stack
  throw new ShoalError('invalid-argument', 'bad-flag', `invalid stack name: "${stack}"`)
}

export function shouldWait(
  context: CliContext,
  { flags, given }: { readonly flags: { readonly detach: boolean }; readonly given: ReadonlySet<string> },
): boolean {
  return given.has('detach') ? !flags.detach : context.stdout.isTTY === true
}

/** Prints a plan; the exit status shows scripts whether there are changes. */
export function showPlan(context: CliContext, plan: StackPlan, format: string | undefined): void {
  if (plan.HasChanges) context.setExitCode(EXIT_CHANGES)
  if (format === 'json') return print(context, JSON.stringify(plan))
  print(context, formatChanges(plan.Changes))
  const count = plan.HasChanges ? countChanges(plan.Changes) : `no changes to the stack ${plan.Name}`
  print(context, `Plan ${plan.ID}: ${count}`)
}

/** Revisions count from 1. @throws ShoalError `bad-flag` */
export function revisionNumber(text: string | undefined): number | undefined {
  if (text === undefined) return undefined
  if (/^[1-9]\d{0,8}$/.test(text)) return Number(text)
  throw new ShoalError('invalid-argument', 'bad-flag', `invalid revision "${text}"; see shoal stack history`)
}
