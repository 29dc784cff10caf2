// broker/api/cluster/cluster_routes.hpp
#pragma once

#include "broker/calls/call.hpp"

namespace naru::broker {

Answer get_status(Call call);
Answer get_totals(Call call);
Answer get_live(Call call);
Answer get_ready(Call call);
Answer list_nodes(Call call);
Answer list_lanes(Call call);
Answer found_cluster(Call call);
Answer upgrade_cluster(Call call);
Answer forget_node(Call call);
Answer retire_node(Call call);
Answer list_lost_lanes(Call call);
Answer restart_lost_lanes(Call call);
Answer move_lanes(Call call);
Answer get_moves(Call call);
Answer get_drain(Call call);
Answer begin_drain(Call call);
Answer end_drain(Call call);
Answer balance_clients(Call call);
Answer get_store(Call call);
Answer post_backup(Call call);
Answer answer_backup_peer(Call call);
Answer acknowledge_restore(Call call);

// Returns an empty string unless a restore waits for acknowledge_restore().
Bytes restore_problem(const Call& call);

// Returns false while this node is drained, is a witness, or is cut off from its cluster.
bool accepts_clients(Control& control);

}  // namespace naru::broker
