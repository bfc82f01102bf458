export { skeinPlugin as default } from './plugin';
