/** `npm test` sets this for the unit tests. `npm run suite -- full` repeats those that call `rounds` without it. */
export const FEW_ROUNDS = 'SHOAL_FEW_ROUNDS'
const QUICK_SHARE = 1 / 5

/** How many of its seeds or rounds a slow property test plays in this run. */
export const rounds = (all: number): number => (process.env[FEW_ROUNDS] ? Math.ceil(all * QUICK_SHARE) : all)
