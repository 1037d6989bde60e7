/** A one-time event to wait for. */
export interface Latch {
  readonly opened: Promise<void>
  readonly open: () => void
}

export function createLatch(): Latch {
  let open = (): void => {}
  const opened = new Promise<void>(resolve => {
    open = resolve
  })
  return { opened, open }
}
