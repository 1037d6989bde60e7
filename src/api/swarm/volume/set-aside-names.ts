/** Data that is set aside becomes an ordinary volume: `NAME.epoch-N`, `NAME.copy` or `NAME.removed`, then `…-2`. */
const SUFFIX = /\.(epoch-\d+|copy|removed)(?:-\d+)?$/

/** The name of the volume that the data was set aside from. */
export function originOf(setAsideName: string): string {
  return setAsideName.replace(SUFFIX, '')
}

/** The name under which a node sets aside the data of an earlier epoch. */
export function epochName(name: string, epoch: number): string {
  return `${name}.epoch-${epoch}`
}

export function isFormerCopy(setAsideName: string): boolean {
  return SUFFIX.exec(setAsideName)?.[1] === 'copy'
}
