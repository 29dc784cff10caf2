// storage/base/features_6.hpp
//
// The features of format version 6, which is not released yet. The comment of a feature says what
// happens at version 5. A feature without a comment is refused there.
//
// Include this header only from .cpp files, so that a new feature compiles few files again.
#pragma once

#include "storage/base/format_version.hpp"

namespace naru::feature {

// Release 0.5.0 can still open the store and follow its recorded behaviour, so a start warns of it.
inline constexpr Feature one_behaviour{6, "ignoring a recorded behaviour"};
// At version 5 a leader delivers commands to a held client that is connected to another node.
inline constexpr Feature reply_paths{6, "reporting a held client to another node"};
// At version 5 a logout only revokes the refresh token, and the JWT is valid until it expires.
inline constexpr Feature logouts{6, "ending a login's token"};
// At version 5 only the lanes that a node leads give way to its short disk.
inline constexpr Feature give_way{6, "making room for another node's disk"};
inline constexpr Feature retention_options{6, "defining wait_for_sinks or follow_disk"};
// At version 5 an open distance searches all later records for late reports.
inline constexpr Feature late_uploads{6, "noting when late reports were received"};
// At version 5 a client without an id ends its user's session if another node leads the lane.
inline constexpr Feature spared_sessions{6, "connecting beside a persistent session"};
inline constexpr Feature join_tokens{6, "joining with a token"};
// At version 5 erasures and cancellations are not noted for the destination of backups.
inline constexpr Feature noted_decisions{6, "noting erasures and cancellations"};
inline constexpr Feature node_firmware{6, "keeping firmware on the nodes of a cluster"};
inline constexpr Feature scheduled_backups{6, "the section backup"};
// At version 5 a command that is not arriving has no event.
inline constexpr Feature undelivered_events{6, "if_offline"};
// At version 5 a node counts only the devices whose lanes it leads, and stores no count.
inline constexpr Feature device_traffic{6, "counting the traffic of devices"};

}  // namespace naru::feature
