export interface Config {
  skein: {
    /** The API addresses of some nodes, such as https://10.0.0.1:7400. */
    nodes: string[];
    /** The certificate of the fleet's authority, in PEM. Without it, those that Node.js trusts. */
    ca?: string;
    /**
     * A token with the role viewer for all teams. It reads for the catalog and for notifications, and never for a person.
     * @visibility secret
     */
    token: string;
    /**
     * The same as in the nodes' section `portals`.
     * @visibility secret
     */
    signingSecret: string;
    /** The portal's name in that section; by default `backstage`. */
    portal?: string;
    /** The group that owns a team's migrations; by default `group:default/{team}`. */
    owner?: string;
    /** Where the app has the page, for links; by default `/migrations`. */
    pagePath?: string;
    /** Whether notifications are sent; by default they are. */
    notifications?: boolean;
    /** Whether a scaffolder task, of any template, is shown only to its creator and to those who see all teams; by default it is. */
    privateTasks?: boolean;
  };
}
