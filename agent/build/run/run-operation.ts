import { expandWord } from '../../dockerfile/expand-word.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import { visibleVariables } from '../../dockerfile/metadata.ts'
import { resolveInRoot } from '../../engine/runtime/path-in-root.ts'
import { openDirectories } from '../build-session.ts'
import { treeChecksum } from '../copy/tree-checksum.ts'
import type { Input, Operation, Scope, SourceFiles } from '../interpreter/operation.ts'
import { checkRunnable } from './emulation.ts'
import { parseRunMount, type RunMount } from './mount-option.ts'
import { planRun, runStep } from './run-step.ts'

/** RUN. A changed label or port reruns nothing. */
export function runOperation(instruction: Extract<Instruction, { readonly kind: 'run' }>, scope: Scope): Operation {
  const { stage, args, escape, dialect, request, architecture } = scope
  const plan = planRun(instruction, stage, scope)
  const { keyed } = args.forRun(stage.config)
  const variables = visibleVariables(stage.config, args)
  const mounts = instruction.mounts.map(text =>
    parseRunMount(expandWord(text, variables, escape), stage.config.WorkingDir || '/'),
  )
  const { Volumes: _volumes, Labels: _labels, ...bare } = stage.config
  const config: typeof stage.config = dialect.runsWithVolumes ? stage.config : bare
  const inputs = mounts.flatMap(inputsOf)
  return {
    history: `RUN ${plan.history} # buildkit`,
    inputs,
    prepare: async (session, sources) => {
      const keys: string[] = []
      for (const { from, paths } of inputs) keys.push(await keyOfSource(await sources(from), paths[0] ?? '/'))
      return {
        facts: [
          'run',
          plan.createdBy,
          plan.command,
          keyed,
          config.User ?? '',
          config.WorkingDir ?? '',
          Object.keys(config.Volumes ?? {}),
          instruction.network ?? request.hostConfig.NetworkMode ?? '',
          instruction.security,
          request.hostConfig.ExtraHosts ?? [],
          mounts,
          keys,
          architecture,
        ],
        isLinked: false,
        createdBy: plan.createdBy,
        isToldByHistory: inputs.length === 0,
        run: async (below, onMessage) => {
          await checkRunnable(architecture, session.parts.architecture)
          const running = runStep(instruction, plan, mounts, { ...stage, config, ...below }, session, async from =>
            openDirectories(session, (await sources(from)).directories, session.parts.mapped),
          )
          for (let next = await running.next(); ; next = await running.next()) {
            if (next.done === true) return next.value
            await onMessage(next.value)
          }
        },
        [Symbol.asyncDispose]: async () => undefined,
      }
    },
  }
}

function inputsOf(mount: RunMount): readonly Input[] {
  const isRead = mount.kind === 'bind' || (mount.kind === 'cache' && mount.from !== undefined)
  return isRead ? [{ from: mount.from, paths: [mount.source] }] : []
}

async function keyOfSource({ key, directories }: SourceFiles, path: string): Promise<string> {
  return key ?? treeChecksum(await resolveInRoot(directories[0] ?? '', path), '', () => false)
}
