/** Messages about programs that have a port which Shoal wants. */
import type { PortCheckJson, PortConflictJson } from '../../engine/port-check.ts'
import { someNames } from './new-trouble.ts'

/** A process chooses its own name, which may have control characters. */
export function programName(program: string): string {
  return program.replace(/\p{C}/gu, '?') || 'another program'
}

export function conflictText({ Owner, Port, Protocol, Program, Nodes }: PortConflictJson): string {
  return `${Owner} would take port ${Port}/${Protocol} from ${programName(Program)} on ${someNames(Nodes)}`
}

/** Empty if all nodes were checked. */
export function uncheckedTexts({ Unchecked }: PortCheckJson): readonly string[] {
  return Unchecked.length === 0 ? [] : [`could not check whether the ports are free on ${someNames(Unchecked)}`]
}
