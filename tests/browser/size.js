// `tests/run full` asks for the full size; every change gets the small one.
export const FULL = process.env.SKEIN_TEST_SIZE === 'full';
