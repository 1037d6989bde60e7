import { badUsage } from '../command/parse.ts'
import type { JsonObject } from './json-path.ts'

const MODES: Readonly<Record<string, string>> = {
  replicated: 'Replicated',
  global: 'Global',
  'replicated-job': 'ReplicatedJob',
  'global-job': 'GlobalJob',
}

/** The values of --replicas and --max-concurrent; undefined if a flag is absent. */
export interface TaskCounts {
  readonly replicas: number | undefined
  readonly maxConcurrent: number | undefined
}

/** The mode of a new service. @throws ShoalError `bad-usage` */
export function newMode(mode: string, { replicas, maxConcurrent }: TaskCounts): JsonObject {
  const name = Object.hasOwn(MODES, mode) ? MODES[mode] : undefined
  if (name === undefined) throw badUsage(`unknown mode ${mode}: use ${Object.keys(MODES).join(', ')}`)
  if (replicas !== undefined && !mode.startsWith('replicated'))
    throw badUsage('--replicas can only be used with replicated and replicated-job mode')
  if (maxConcurrent !== undefined && mode !== 'replicated-job')
    throw badUsage('--max-concurrent can only be used with replicated-job mode')
  if (mode === 'replicated') return { Replicated: replicas === undefined ? {} : { Replicas: replicas } }
  return {
    [name]:
      mode === 'replicated-job'
        ? {
            ...(maxConcurrent === undefined && replicas === undefined
              ? {}
              : { MaxConcurrent: maxConcurrent ?? replicas }),
            ...(replicas === undefined ? {} : { TotalCompletions: replicas }),
          }
        : {},
  }
}

/** Applies new task counts to a service's mode. @throws ShoalError `bad-usage` if the mode has no such count */
export function changedMode(mode: JsonObject, { replicas, maxConcurrent }: TaskCounts): JsonObject {
  if (replicas === undefined && maxConcurrent === undefined) return mode
  const { Replicated, ReplicatedJob } = mode as { Replicated?: JsonObject | null; ReplicatedJob?: JsonObject | null }
  if (ReplicatedJob)
    return {
      ReplicatedJob: {
        ...ReplicatedJob,
        ...(replicas === undefined ? {} : { TotalCompletions: replicas }),
        ...(maxConcurrent === undefined ? {} : { MaxConcurrent: maxConcurrent }),
      },
    }
  if (maxConcurrent !== undefined) throw badUsage('max-concurrent can only be used with replicated-job mode')
  if (Replicated) return { Replicated: { ...Replicated, Replicas: replicas } }
  throw badUsage('replicas can only be used with replicated or replicated-job mode')
}

/** Reads arguments such as `web=3`. @throws ShoalError `bad-usage` */
export function parseScales(texts: readonly string[]): ReadonlyMap<string, number> {
  return new Map(
    texts.map(text => {
      const [, name, replicas] = /^(.+)=(\d+)$/.exec(text) ?? []
      if (name === undefined) throw badUsage(`invalid scale "${text}": use SERVICE=REPLICAS`)
      return [name, Number(replicas)]
    }),
  )
}
